package sim

import (
	"log/slog"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/transport/session"
)

// loops returns how many loops the node has. Of three seeds, one gives every node one loop,
// one gives every node four, and one mixes them. Each simulated loop has its own sessions
// and queue, but they share one log and store.
func (n *node) loops() int {
	if kind := n.world.seed % 3; kind == 1 || kind == 2 && n.number%2 == 0 {
		return 1
	}
	return 4
}

func (n *node) openSessions() error {
	w := n.world
	n.sessions = nil
	for loop := range n.loops() {
		g, err := session.New(gatewayConfig(n.number), n.sockets, users{n, loop}, tokens{}, w.mono, slog.New(slog.DiscardHandler), w.fence.metrics.session)
		if err != nil {
			return err
		}
		g.UseLevel(newestLevel)
		g.UseShards(w.shardOf)
		n.sessions = append(n.sessions, g)
	}
	session.Connect(n.sessions)
	return nil
}

// dispatch empties the queues of some loops, so that the loops overtake each other.
func (n *node) dispatch() {
	for loop := range n.loops() {
		if p := n.routing.hub.Port(loop); p.Pending() && n.world.chance(3) {
			p.Dispatch()
		}
	}
}

func (n *node) loopDue() bool {
	for loop, g := range n.sessions {
		if g.Due() || n.routing.hub.Port(loop).Pending() {
			return true
		}
	}
	return false
}

func (o *routing) port(shard uint32) *route.Port {
	return o.hub.Port(route.LoopOfShard(shard, o.node.loops()))
}

func (o *routing) output(shard uint32) *route.Output { return o.port(shard).Output(shard) }
