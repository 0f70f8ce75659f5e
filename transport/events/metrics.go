package events

import "github.com/prometheus/client_golang/prometheus"

// Labels for why a stream ended without a close code, or was refused.
const (
	endLost        = "lost"    // the client has gone, or the connection failed
	endStuck       = "stuck"   // the client read too slowly
	endRefused     = "refused" // before it began, by the session or its actor
	refusedFull    = "full"    // the node's limit of streams
	refusedAddress = "address" // the limit for one address
	refusedNode    = "node"    // the node is full or shutting down
	refusedLoop    = "inbox_full"
)

// Metrics of the streams.
type Metrics struct {
	open    prometheus.Gauge
	ended   *prometheus.CounterVec // by close code or the labels above
	refused *prometheus.CounterVec
	bytes   prometheus.Counter
}

// NewMetrics makes the collectors and registers them, where reg is not nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	opts := func(name, help string) prometheus.Opts {
		return prometheus.Opts{Namespace: "rookery", Subsystem: "events", Name: name, Help: help}
	}
	m := &Metrics{
		open: prometheus.NewGauge(prometheus.GaugeOpts(opts("streams", "Open event streams."))),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts(opts("ended_total",
			"Event streams that ended, by close code, or 'lost' (the client disconnected) or 'stuck' (the client stopped reading).")), []string{"end"}),
		refused: prometheus.NewCounterVec(prometheus.CounterOpts(opts("refused_total",
			"Event streams that were refused, by reason.")), []string{"reason"}),
		bytes: prometheus.NewCounter(prometheus.CounterOpts(opts("bytes_total", "Bytes written to event streams."))),
	}
	if reg != nil {
		reg.MustRegister(m.open, m.ended, m.refused, m.bytes)
	}
	return m
}
