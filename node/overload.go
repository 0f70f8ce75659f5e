package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/overload"
)

// overloadNotice is how long after its last refusal a node reports overload as a problem.
const overloadNotice = 5 * time.Second

// saturated is the utilization of a loop from which slow commits count as overload.
const saturated = 2.0 / 3

// sampleQueues measures the loop's queues. The loop calls it with the round's batches proposed, when
// the queues hold only what the round had no time for.
func (l *loop) sampleQueues() {
	n := l.node
	var fanOut, batches overload.Backlog
	var commits time.Duration // summed over the mutations
	for _, h := range l.hosts {
		broadcast, uncommitted := h.Backlog()
		fanOut, batches = fanOut.Plus(broadcast), batches.Plus(uncommitted)
		commits += h.CommitTime() * time.Duration(uncommitted.Items)
	}
	// A commit takes several rounds on several nodes. But if the loop has time to spare, a slow
	// one is due to the disk or the network, and would be as slow with fewer sends.
	if l.utilization > saturated && batches.Items > 0 {
		batches.Wait = max(batches.Wait, 2*commits/time.Duration(batches.Items)) // the batch in flight, and then its own
	}
	if l.replicas.Err() != nil || l.replicas.CheckpointErr() != nil {
		batches = overload.Backlog{} // a broken disk is not overload
	}
	// The queues between shards and between loops are emptied in every round, which grows with them.
	other := batches.Plus(overload.Backlog{Wait: l.worked})
	if l.readers != nil {
		other = other.Plus(l.readers.Backlog())
	}
	if l == n.first {
		other = other.Plus(n.mux.Backlog())
	}
	signal := l.detector.Observe(l.due.now, overload.Queues{Unread: l.conns.Backlog(), FanOut: fanOut, Other: other})
	l.signal.Store(&signal)
	own := signal // a copy, because other goroutines now read it
	n.routing.hub.With(func(x *route.Router) { l.leaders = x.LeadersOverload() })
	if l == n.first {
		worst := n.loops.overload().Worst(l.leaders)
		n.limiter.Adjust(l.due.now, worst)
		own.Limit = worst.Limit // more clients would also burden an overloaded leader
	}
	l.paceAccepts(own)
}

// shardsAreBehind reports whether further disconnects would delay the sends that wait for another loop or node.
// Ending a session takes a loop far less time than recording that takes the user's shard.
func (l *loop) shardsAreBehind() bool {
	return l.leaders.Delay >= limits.DisconnectDelay || l.port.OthersBacklog() >= limits.DisconnectBacklog
}

// overload is the worst signal of the loops. Any goroutine may call it.
func (s loopSet) overload() (worst overload.Signal) {
	for _, l := range s {
		if last := l.signal.Load(); last != nil {
			worst = worst.Worst(*last)
		}
	}
	return worst
}

func overloadProblem(limiter *overload.Limiter) *status.Problem {
	if _, last := limiter.Refused(); time.Since(last) >= overloadNotice {
		return nil
	}
	return &status.Problem{
		Kind: "overload", Cause: "it refuses some sends, because it or a data node is overloaded",
		Next: "Clients retry those sends. If this persists, add nodes or cores; rookery_queue_delay_seconds shows which node is behind.",
	}
}

func registerOverloadMetrics(r prometheus.Registerer, limiter *overload.Limiter, loops loopSet) {
	r.MustRegister(
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "rookery_sends_shed_total", Help: "Sends refused because of overload (error reason overloaded), over WebSocket and REST.",
		}, func() float64 {
			sends, _ := limiter.Refused()
			return float64(sends)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rookery_queue_delay_seconds", Help: "How long the oldest item in this node's work queues has waited; 0 while the queues are short.",
		}, func() float64 { return loops.overload().Wait().Seconds() }),
	)
}
