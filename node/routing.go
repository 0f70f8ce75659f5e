package node

import (
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/route/request"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/transport/session"
)

// routing is the router, and what it needs to know of the cluster. All loops share it.
type routing struct {
	dir   *datadir.Dir
	view  func() *control.View
	post  func(func()) bool // runs a function on the first loop
	spawn func(func())      // starts a goroutine that the node waits for
	// closeSessions starts to close all sessions, and returns how many are still open.
	closeSessions func() (open int, err error)

	hub        *route.Hub
	shardCount atomic.Uint32                  // 0 until the cluster is known
	idPrefix   atomic.Pointer[route.IDPrefix] // of connection ids; nil until the node has a number
	liveNodes  atomic.Pointer[[]uint16]       // least loaded first
	loads      atomic.Pointer[route.Loads]

	base        uint64      // the control.Member.Base in idPrefix; owned by the first loop
	renumbering atomic.Bool // idPrefix is out of date
	vacating    atomic.Bool // renumber is running
}

// openRouting builds the router, which knows no shards until start.
func (n *Node) openRouting() {
	r := &n.routing
	r.dir, r.view = n.dir, n.agent.View
	r.post, r.spawn, r.closeSessions = n.first.conns.Post, n.running.Go, n.loops.closeSessions

	var loops []route.Loop
	for _, l := range n.loops {
		loops = append(loops, route.Loop{Local: l.shards, Follows: l.followedLeader, Wake: l.wake})
	}
	r.hub = route.NewHub(route.Config{
		Incarnation: n.dir.Incarnation(), ShardOf: r.shardOf, Now: time.Now,
		Members: n.agent.Members(func() uint16 { return n.first.idPrefix().Node() }), Load: n.load, Clocks: n.clock,
		Base:       func(number uint16) uint64 { m, _ := n.agent.View().Member(number); return m.Base },
		SampleLink: func(node string) route.LinkSample { return route.LinkSample(n.agent.SampleLink(node)) },
		Relayed:    n.agent.Relayed, Log: n.cfg.Log.With("part", "route"), Metrics: route.NewMetrics(n.registry),
	}, loops, len(n.shardLoops))
	r.hub.UseMux(n.mux)
	for i, l := range n.loops {
		l.port = r.hub.Port(i)
	}
	n.requests = request.NewTable(r.usablePrefix, n.first.conns.Post, n.first.port.Tell)
	r.start()
}

// start sets the prefix of this node's connection ids as soon as its number
// and the shard count are known. Until then the node refuses connections.
// It replaces the prefix if the cluster has given the node another number.
func (r *routing) start() {
	me, member := r.view().Node(r.dir.Node())
	if r.idPrefix.Load() != nil {
		if member && me.Base != r.base && !r.vacating.Swap(true) {
			r.renumbering.Store(true)
			r.spawn(func() { r.renumber(me) })
		}
		return
	}
	if !member {
		me.Number = r.dir.Number()
	}
	if me.Number == 0 && r.dir.Origin() == datadir.Creates {
		me.Number = firstNode
	}
	if shards := r.shardCount.Load(); me.Number != 0 && shards != 0 {
		r.hub.With(func(x *route.Router) { x.Open(r.setNumber(x, me), shards) })
	}
}

func (r *routing) setNumber(x *route.Router, me control.Member) route.IDPrefix {
	prefix := x.Renumber(me.Number, me.Base+r.dir.Incarnation())
	r.base = me.Base
	r.idPrefix.Store(&prefix)
	return prefix
}

// renumber closes all sessions, whose ids hold the old number, and takes the new one if none is left.
// Otherwise the next tick tries again.
func (r *routing) renumber(me control.Member) {
	open, err := r.closeSessions()
	finish := func() {
		r.hub.With(func(x *route.Router) { r.setNumber(x, me) })
		r.renumbering.Store(false)
		r.vacating.Store(false)
	}
	if err != nil || open > 0 || !r.post(finish) {
		r.vacating.Store(false)
	}
}

// closeSessions is routing.closeSessions.
func (s loopSet) closeSessions() (open int, err error) {
	s.closeConnections(session.CloseUnavailable, agent.ErrJoining.Error(), always)
	return s.sum(func(l *loop) int { return l.sessions.Len() })
}

// usablePrefix returns the prefix for a new session or request, or nil if the node takes none.
func (r *routing) usablePrefix() *route.IDPrefix {
	if r.renumbering.Load() {
		return nil
	}
	return r.idPrefix.Load()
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
