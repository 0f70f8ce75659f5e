package node

import (
	"context"
	"errors"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/session"
)

// Drain stops accepting connections, hands leadership to other nodes, disconnects
// the clients gradually, and stops the node within the drain timeout.
func (n *Node) Drain() error {
	n.draining.Store(true)
	n.api.Drain()
	until := time.Now().Add(n.cfg.DrainTimeout * 9 / 10) // the rest is for closing the data
	if err := n.first.conns.StopAccepting(); err != nil {
		n.cfg.Log.Warn("cannot stop accepting connections", "err", err)
	}
	n.handOver() // first, so that the clients find their shards in place
	n.redirectClients(until.Add(-n.cfg.DrainTimeout / 3))
	n.await(until.Add(-n.cfg.DrainTimeout/4), func(l *loop) bool { return l.sessions.Leaving() == 0 })
	// Also close connections without a session, such as those of the echo endpoint.
	for _, l := range n.loops {
		l.conns.Post(func() { l.conns.CloseSome(math.MaxInt, session.CloseRestart, errDraining.Error()) })
	}
	n.first.conns.Post(func() { n.streams.CloseAll(session.CloseRestart, errDraining.Error()) })
	n.endRequests(until.Add(-n.cfg.DrainTimeout / 5))
	n.awaitIdle(until)
	n.end()
	return n.close()
}

// endRequests waits for HTTP requests and then aborts the rest, so that a client
// that sends half a request cannot make the shutdown fail.
func (n *Node) endRequests(until time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	for _, s := range []*http.Server{n.clientServer, n.adminServer} {
		err := s.Shutdown(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			n.cfg.Log.Warn("drain timeout reached; aborting open HTTP requests")
			err = s.Close()
		}
		if err != nil {
			n.cfg.Log.Warn("cannot shut down an HTTP server", "err", err)
		}
	}
}

// redirectClients closes the connections in batches, and tells each client when and
// where to reconnect.
func (n *Node) redirectClients(until time.Time) {
	var loops sync.WaitGroup
	for _, l := range n.loops {
		loops.Go(func() { l.redirectClients(until) })
	}
	loops.Wait()
}

func (l *loop) redirectClients(until time.Time) {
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
			alternates := alternates(l.node.endpoints(), i)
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
func (n *Node) awaitIdle(until time.Time) {
	n.await(until, func(l *loop) bool { return n.first.conns.Len() == 0 && l.sessions.Len() == 0 && l.idle() })
	soon := time.Now().Add(min(time.Until(until), limits.FinalAckDrain))
	n.await(soon, func(l *loop) bool { return l.sessions.PendingFinalAcks() == 0 && l.idle() })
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
