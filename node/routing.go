package node

import (
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/request"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// routing is the router, and what it needs to know of the cluster. All loops share it.
type routing struct {
	node       *Node
	hub        *route.Hub
	shardCount atomic.Uint32                  // 0 until the cluster is known
	idPrefix   atomic.Pointer[route.IDPrefix] // of connection ids; nil until the node has a number
	liveNodes  atomic.Pointer[[]uint16]       // least loaded first
}

// open builds the router, which knows no shards until start.
func (r *routing) open() {
	n := r.node
	var loops []route.Loop
	for _, l := range n.loops {
		loops = append(loops, route.Loop{Local: l.shards, Follows: l.followedLeader, Wake: l.wake})
	}
	r.hub = route.NewHub(route.Config{
		Incarnation: n.dir.Incarnation(), ShardOf: r.shardOf, Now: time.Now,
		Members: n.agent.Members(func() uint16 { return n.first.idPrefix().Node() }), Load: n.load,
		Relayed: n.agent.Relayed, Log: n.cfg.Log.With("part", "route"), Metrics: route.NewMetrics(n.registry),
	}, loops, len(n.shardLoops))
	r.hub.UseMux(n.mux)
	for i, l := range n.loops {
		l.port = r.hub.Port(i)
	}
	n.requests = request.NewTable(r.idPrefix.Load, n.first.conns.Post, n.first.port.Tell)
	r.start()
}

// start sets the prefix of this node's connection ids as soon as its number
// and the shard count are known. Until then the node refuses connections.
func (r *routing) start() {
	number, shards := r.node.dir.Number(), r.shardCount.Load()
	if number == 0 && r.node.dir.Origin() == datadir.Creates {
		number = firstNode
	}
	if r.idPrefix.Load() != nil || number == 0 || shards == 0 {
		return
	}
	prefix := route.NewIDPrefix(number, r.node.dir.Incarnation())
	r.hub.With(func(x *route.Router) {
		x.Open(prefix, shards)
		r.idPrefix.Store(&prefix)
	})
}

// shardOf returns a user's shard, or 0 (no shard) until the cluster is known.
func (r *routing) shardOf(user string) uint32 {
	count := r.shardCount.Load()
	if count == 0 {
		return 0
	}
	return placement.ShardOf(user, count)
}

// followedLeader returns the leader that the local replica of a shard follows. The
// router trusts that as much as the leader's own heartbeat.
func (l *loop) followedLeader(shard uint32) (number uint16, term uint64, ok bool) {
	g := l.replicas.RaftGroup(shard)
	if g == nil {
		return 0, 0, false
	}
	node, term, ok := g.LiveLeader()
	if !ok {
		return 0, 0, false
	}
	m, ok := l.node.agent.View().Node(node)
	return m.Number, term, ok
}
