package membership

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics of a Membership.
type Metrics struct {
	Members        prometheus.Gauge
	Calls, Refused prometheus.Counter
}

// NewMetrics registers with r, unless r is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	f := promauto.With(r)
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "membership", Name: name, Help: help})
	}
	return &Metrics{
		Members: f.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "membership", Name: "members", Help: "Nodes that gossip considers alive, including this node."}),
		Calls:   counter("calls_total", "Attempts to connect to seed nodes and lost members."),
		Refused: counter("refused_total", "Nodes refused because they belong to another cluster or use another protocol version."),
	}
}
