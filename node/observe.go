package node

import (
	"context"
	"io"
	"slices"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/node/internal/observer"
)

func (n *Node) openObserver() error {
	n.observer = observer.New(observer.Config{
		Node: n.dir.Node(), Tracer: &n.tracer, Meter: &n.actorMeter, View: n.agent.View, Stuck: n.stuck.errForOperator,
		Shards:      ledShards{n.shardLoops, n.routing.shardOf},
		Connections: n.loops.walkConnections,
		Diagnostics: newCollector(n),
		SlowSends:   n.slowSends, Succession: n.first.successionOf, Usage: newUsageMeter(n).Measure,
		Call: func(ctx context.Context, node, path string) (io.ReadCloser, error) {
			return n.media.CallActors(ctx, node, path) // it is opened later
		},
	})
	return nil
}

// ledShards implements observer.Shards.
type ledShards struct {
	loops   loopSet
	shardOf func(id string) uint32
}

func (s ledShards) Quarantined(ctx context.Context) (observe.Quarantine, error) {
	var all []observe.QuarantinedActor
	for _, l := range s.loops {
		err := l.call(ctx, func() error {
			for _, h := range l.hosts {
				all = append(all, h.InspectQuarantine()...)
			}
			return nil
		})
		if err != nil {
			return observe.Quarantine{}, err
		}
	}
	return observe.Quarantine{Actors: all[:min(len(all), limits.TopRows)], Total: len(all)}, nil
}

func (s ledShards) Inspect(ctx context.Context, id string) ([]observe.Actor, error) {
	home := s.shardOf(id)
	most := observe.Size{Rows: limits.ShowRows, Bytes: limits.ShowBytes}
	all, err := inspect(ctx, s.loops.ownerOf(home), id, most, func(shard uint32) bool { return shard == home })
	if err != nil || !group.IsGroup(id) {
		return all, err
	}

	// Only the group's code could tell which shards have a branch.
	most = observe.Size{Rows: most.Rows / limits.ShowBranchShare, Bytes: most.Bytes / limits.ShowBranchShare}
	for _, l := range s.loops {
		branches, err := inspect(ctx, l, group.BranchID(id), most, func(uint32) bool { return true })
		if err != nil {
			return nil, err
		}
		all = append(all, branches...)
	}
	return all, nil
}

// inspect describes an actor in each wanted shard that a loop leads.
func inspect(ctx context.Context, l *loop, id string, most observe.Size, wanted func(shard uint32) bool) (all []observe.Actor, _ error) {
	var hosts []*host.Shard
	err := l.call(ctx, func() error {
		hosts = slices.DeleteFunc(slices.Clone(l.hosts), func(h *host.Shard) bool { return !h.Leading() || !wanted(h.Number()) })
		return nil
	})
	if err != nil {
		return nil, err
	}

	for some := range slices.Chunk(hosts, limits.ShowShardsAtOnce) {
		results, begun := make(chan observe.Actor, len(some)), 0
		err := l.call(ctx, func() error {
			for _, h := range some {
				if h.Inspect(id, most, func(a observe.Actor) { results <- a }) {
					begun++
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}

		for range begun {
			select {
			case a := <-results:
				locateSessions(a.Sessions)
				all = append(all, a)
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
	return all, nil
}

func locateSessions(sessions []observe.Session) {
	for i := range sessions {
		s := &sessions[i]
		s.Node = route.Node(s.Conn)
		switch {
		case route.IsRequest(s.Conn):
			s.Transport = "poll"
		case route.IsStream(s.Conn):
			s.Transport = "stream"
		default:
			s.Transport = "websocket"
		}
	}
}
