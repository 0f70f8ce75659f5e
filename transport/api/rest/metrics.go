package rest

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics count the calls of all routes.
type Metrics struct {
	Requests *prometheus.CounterVec // by route and code
	seconds  *prometheus.HistogramVec
	active   prometheus.Gauge
}

// NewMetrics makes the metrics and registers them, unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	return &Metrics{
		Requests: promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_api_requests_total", Help: "REST requests, by route and error code (ok for success)."}, []string{"route", "code"}),
		seconds: promauto.With(reg).NewHistogramVec(prometheus.HistogramOpts{
			Name: "rookery_api_request_seconds", Help: "Latency of REST requests, by route.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 11)}, []string{"route"}),
		active: promauto.With(reg).NewGauge(prometheus.GaugeOpts{
			Name: "rookery_api_requests_active", Help: "REST requests in progress, excluding long polls and event streams."}),
	}
}
