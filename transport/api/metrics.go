package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/fault"
)

// Metrics of this package.
type Metrics struct {
	calls *callMetrics
	polls *pollMetrics
	media *mediaMetrics
}

// NewMetrics makes the metrics and registers them, unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{calls: newCallMetrics(reg), polls: newPollMetrics(reg), media: newMediaMetrics(reg)}
	// Prometheus sees no increase in a series' first sample, so the alert on failed sends needs these at 0.
	for _, path := range []string{messagesPath, serverMessagesPath} {
		m.calls.requests.WithLabelValues("POST "+path, string(fault.Unavailable))
		m.calls.requests.WithLabelValues("POST "+path, string(fault.Internal))
	}
	return m
}

// Requests returns rookery_api_requests_total.
func (m *Metrics) Requests() prometheus.Collector { return m.calls.requests }
