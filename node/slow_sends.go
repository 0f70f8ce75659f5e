package node

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/slowsend"
	"github.com/rookery-im/rookery/node/internal/observer"
)

// sampleWaits records what the loop's shards have waited for since the loop's previous iteration, which ended at
// idleSince. `timeout` is the longest time for which the loop should have slept, so a much longer gap is recorded as a
// stall of the loop. Timing each Raft proposal instead would wrongly blame the followers for such a stall.
func (l *loop) sampleWaits(idleSince time.Time, timeout time.Duration) {
	previous := l.due.waits
	if l.polled.Sub(previous) < limits.WaitSampling {
		return
	}
	l.due.waits = l.polled
	stalled := !previous.IsZero() && l.polled.Sub(previous) > timeout+limits.LoopStall
	if stalled {
		l.node.slowSends.Extend(slowsend.Wait{Part: slowsend.Queue, Shard: observer.OwnStalls, Began: previous, Ended: l.polled}, nil)
	}

	for _, g := range l.replicas.RaftGroups() {
		if !g.Leading() || g.ID() == placement.Control {
			continue
		}
		inFlight, waits := g.Waiting()
		w := slowsend.Wait{Part: slowsend.Replication, Shard: g.ID(), Batch: inFlight.Batch, Began: idleSince, Ended: l.polled}
		switch {
		case stalled:
			w.Part, w.Began = slowsend.Queue, previous
		case !waits:
			continue
		case inFlight.ForDisk:
			w.Part = slowsend.Sync
		}
		l.node.slowSends.Extend(w, func() slowsend.Peers { return l.awaitedPeers(g) })
	}
}

func (l *loop) awaitedPeers(g *shard.RaftGroup) (peers slowsend.Peers) {
	count := 0
	g.Awaited(func(node string) {
		if m, ok := l.node.agent.View().Node(node); ok && count < len(peers) {
			peers[count] = m.Number
			count++
		}
	})
	return peers
}

// successionOf returns a shard's latest leader change. It waits for the loop, so it must not be called on the loop's
// own goroutine.
func (l *loop) successionOf(ctx context.Context, shard uint32) route.Succession {
	found := make(chan route.Succession, 1)
	err := l.call(ctx, func() error {
		l.node.routing.hub.With(func(x *route.Router) { found <- x.Succession(shard) })
		return nil
	})
	if err != nil {
		return route.Succession{}
	}
	return <-found
}
