package peer

import (
	"maps"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics of all links of a node.
type Metrics struct {
	Out, In        prometheus.Gauge
	Frames         prometheus.Counter
	Repeated       prometheus.Counter
	Lost           prometheus.Counter
	UnreliableLost prometheus.Counter
	Full           prometheus.Counter
	Breaks         prometheus.Counter
	Refused        prometheus.Counter
	byPeer         *peerCollector
}

// NewMetrics registers with r, unless r is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	f := promauto.With(r)
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "peer", Name: name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return f.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "peer", Name: name, Help: help})
	}
	byPeer := newPeerCollector()
	if r != nil {
		r.MustRegister(byPeer)
	}
	return &Metrics{
		byPeer:         byPeer,
		Out:            gauge("streams_out", "Open streams to other nodes."),
		In:             gauge("streams_in", "Open streams from other nodes."),
		Frames:         counter("frames_total", "Messages queued for reliable delivery to other nodes."),
		Repeated:       counter("frames_repeated_total", "Reliable messages that were retransmitted because a stream broke."),
		Lost:           counter("frames_lost_total", "Reliable messages that may have been lost, because the receiving node restarted before it acknowledged them."),
		UnreliableLost: counter("loose_lost_total", "Best-effort messages to other nodes that were dropped before they were sent."),
		Full:           counter("frames_refused_total", "Reliable messages rejected because the send queue was full."),
		Breaks:         counter("breaks_total", "Streams to other nodes that broke or could not be opened."),
		Refused:        counter("callers_refused_total", "Incoming streams that this node refused. Also counts streams that are not allowed to carry data because the other node's version is too old."),
	}
}

// peerCollector exports the series of the current peers, so that those of a removed one end.
type peerCollector struct {
	links                     atomic.Pointer[Links]
	sent, received, roundTrip *prometheus.Desc
}

func newPeerCollector() *peerCollector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("rookery_peer_"+name, help, []string{"peer"}, nil)
	}
	return &peerCollector{
		sent:      desc("sent_bytes_total", "Bytes of messages and files sent to another node, by node id."),
		received:  desc("received_bytes_total", "Bytes of messages and files received from another node, by node id."),
		roundTrip: desc("round_trip_seconds", "Round-trip time to another node (the mean of the last four samples), by node id. Absent while the link is down."),
	}
}

func (c *peerCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.sent
	ch <- c.received
	ch <- c.roundTrip
}

func (c *peerCollector) Collect(ch chan<- prometheus.Metric) {
	l := c.links.Load()
	if l == nil {
		return
	}
	l.mu.Lock()
	links := maps.Clone(l.links)
	l.mu.Unlock()

	for node, k := range links {
		sent, received := k.traffic.sent.Load(), k.traffic.received.Load()
		if sent+received == 0 {
			continue // most pairs of gateways never talk
		}
		ch <- prometheus.MustNewConstMetric(c.sent, prometheus.CounterValue, float64(sent), node)
		ch <- prometheus.MustNewConstMetric(c.received, prometheus.CounterValue, float64(received), node)
		if d := l.RoundTrip(node); d > 0 {
			ch <- prometheus.MustNewConstMetric(c.roundTrip, prometheus.GaugeValue, d.Seconds(), node)
		}
	}
}
