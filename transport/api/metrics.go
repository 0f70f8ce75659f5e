package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/transport/api/media"
	"github.com/rookery-im/rookery/transport/api/messages"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// Metrics of this package.
type Metrics struct {
	calls *rest.Metrics
	polls *messages.Metrics
	media *media.Metrics
}

// NewMetrics makes the metrics and registers them, unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{calls: rest.NewMetrics(reg), polls: messages.NewMetrics(reg), media: media.NewMetrics(reg)}
	// Prometheus sees no increase in a series' first sample, so the alert on failed sends needs these at 0.
	for _, path := range []string{messages.Path, messages.ServerPath} {
		m.calls.Requests.WithLabelValues("POST "+path, string(fault.Unavailable))
		m.calls.Requests.WithLabelValues("POST "+path, string(fault.Internal))
	}
	return m
}

// Requests returns rookery_api_requests_total.
func (m *Metrics) Requests() prometheus.Collector { return m.calls.Requests }
