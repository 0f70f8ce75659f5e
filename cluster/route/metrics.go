package route

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

var errHeartbeat = errors.New("route: a heartbeat has different numbers of shards and terms")

// Values of the reason label of rookery_route_dropped_total.
const (
	dropKind      = "kind"     // of an unknown kind
	dropFenced    = "fenced"   // sent before a gap in its node's liveness
	dropMalformed = "broken"   // cannot be decoded
	dropNonMember = "stranger" // from a node that is not a member
	dropStale     = "stale"    // from or for an earlier incarnation
	dropEnded     = "ended"    // for a connection of an earlier incarnation
	dropForeign   = "foreign"  // names a connection that is not its sender's
	dropDeposed   = "deposed"  // from a former leader
	dropFull      = "full"     // a batch that the link did not accept
	dropDetach    = "owed"     // a detach that could not be kept for retry
	dropRelay     = "mail"     // a message to a shard without a leader
)

// Metrics are the counters of a Router.
type Metrics struct {
	Requests, Deliveries, Refused prometheus.Counter
	dropped                       *prometheus.CounterVec
}

// NewMetrics registers with r, unless r is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	f := promauto.With(r)
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "route", Name: name, Help: help})
	}
	m := &Metrics{
		Requests:   counter("words_total", "Inputs, such as requests and acks, forwarded to actors on other nodes."),
		Deliveries: counter("deliveries_total", "Actor outputs that were forwarded to client connections on other nodes."),
		Refused:    counter("refused_total", "Inputs that could not be forwarded to an actor on another node, because that node or the link to it refused them."),
		dropped: f.NewCounterVec(prometheus.CounterOpts{
			Namespace: "rookery", Subsystem: "route", Name: "dropped_total", Help: "Messages between nodes that were dropped, by reason.",
		}, []string{"reason"}),
	}
	for _, reason := range []string{dropKind, dropMalformed, dropNonMember, dropStale, dropEnded, dropForeign, dropDeposed, dropFull, dropDetach, dropRelay} {
		m.dropped.WithLabelValues(reason)
	}
	return m
}

func (m *Metrics) drop(reason string) { m.dropped.WithLabelValues(reason).Inc() }
