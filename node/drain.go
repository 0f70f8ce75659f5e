package node

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/session"
)

// announceTimeout is how long a stopping gateway waits for the meta group, which may be stopping too.
const announceTimeout = 2 * time.Second

// drainer moves the node's clients and leaderships to other nodes.
type drainer struct {
	loops     loopSet
	timeout   time.Duration
	view      func() *control.View
	endpoints func() []api.Place
	spawn     func(func()) // starts a goroutine that the node waits for

	stopping atomic.Bool // by Node.Drain
	drained  atomic.Bool // by `rookery ctl drain`
	mu       sync.Mutex  // orders drain and undrain
}

// Drain stops accepting connections, hands leadership to other nodes, disconnects
// the clients gradually, and stops the node within the drain timeout.
func (n *Node) Drain() error {
	n.drain.stopping.Store(true)
	n.api.Drain()
	until := time.Now().Add(n.cfg.DrainTimeout * 9 / 10) // the rest is for closing the data
	if err := n.first.conns.StopAccepting(); err != nil {
		n.cfg.Log.Warn("cannot stop accepting connections", "err", err)
	}
	n.drain.handOver() // first, so that the clients find their shards in place
	n.drain.redirectClients(until.Add(-n.cfg.DrainTimeout / 3))
	n.loops.await(until.Add(-n.cfg.DrainTimeout/4), func(l *loop) bool { return l.sessions.Leaving() == 0 })
	// Also close connections without a session, such as those of the echo endpoint.
	for _, l := range n.loops {
		l.conns.Post(func() { l.conns.CloseSome(math.MaxInt, session.CloseRestart, errDraining.Error()) })
	}
	n.first.conns.Post(func() { n.streams.CloseAll(session.CloseRestart, errDraining.Error()) })
	n.observer.Stop()
	n.servers.endRequests(until.Add(-n.cfg.DrainTimeout / 5))
	n.drain.awaitIdle(until)
	n.announceStop(until)
	n.end()
	return n.close()
}

// announceStop removes a gateway from the cluster until its next start, so that nobody takes it
// for one that has crashed. A node with storage stays a member, because it may hold replicas.
func (n *Node) announceStop(until time.Time) {
	if _, member := n.agent.View().Node(n.dir.Node()); !member || !n.light() || n.agent.Level() < feature.GatewayFarewell {
		return
	}

	wait := max(min(time.Until(until), announceTimeout), n.cfg.DrainTimeout/20)
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	request := &controlpb.Request{Body: &controlpb.Request_Stopping{Stopping: n.dir.Incarnation()}}
	if _, err := n.cluster.Call(ctx, request); err != nil {
		n.cfg.Log.Warn("cannot tell the cluster that this gateway stops; the status will show it as unreachable", "err", err)
	}
}

// redirectClients closes the connections in batches, and tells each client when and
// where to reconnect.
func (d *drainer) redirectClients(until time.Time) {
	var loops sync.WaitGroup
	for _, l := range d.loops {
		loops.Go(func() { l.redirectClients(until, d.endpoints) })
	}
	loops.Wait()
}

func (l *loop) redirectClients(until time.Time, endpoints func() []api.Place) {
	const batches = 20
	list := make(chan []uint64, 1)
	if !l.conns.Post(func() { list <- l.sessions.Connections() }) {
		return
	}
	var open []uint64
	select {
	case open = <-list:
	case <-l.done:
		return
	}
	pause := time.Until(until) / batches
	if len(open) <= batches {
		pause = 0
	}
	size := (len(open) + batches - 1) / batches
	for i := 0; len(open) > 0 && l.conns.Len() > 0; i++ { // the clients may all have left already
		batch := open[:min(size, len(open))]
		open = open[len(batch):]
		l.conns.Post(func() {
			alternates := alternates(endpoints(), i)
			for j, c := range batch {
				l.sessions.GoAway(c, time.Second+time.Duration(j%50)*100*time.Millisecond, alternates)
			}
		})
		if len(open) > 0 {
			select {
			case <-time.After(pause):
			case <-l.done:
				return
			}
		}
	}
}

// awaitIdle waits until all connections are closed and nothing is in flight. It then
// waits briefly for their final acks to become durable on other nodes.
func (d *drainer) awaitIdle(until time.Time) {
	d.loops.await(until, func(l *loop) bool { return d.loops[0].conns.Len() == 0 && l.sessions.Len() == 0 && l.idle() })
	soon := time.Now().Add(min(time.Until(until), limits.FinalAckDrain))
	d.loops.await(soon, func(l *loop) bool { return l.sessions.PendingFinalAcks() == 0 && l.idle() })
}

// idle reports whether no shard has anything to write. Only the loop calls it.
func (l *loop) idle() bool {
	for _, s := range l.hosts {
		if s.Pending() {
			return false
		}
	}
	return l.replicas.Idle() && !l.shards.Relay().Pending() && !l.port.Pending()
}

// disconnectClients starts to send all clients away, as a drain does.
func (d *drainer) disconnectClients() {
	d.spawn(func() { d.redirectClients(time.Now().Add(d.timeout)) })
}
