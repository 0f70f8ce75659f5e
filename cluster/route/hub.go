package route

import (
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/placement/balance"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

var errLoopBusy = errors.New("route: the queue of the shard's loop is full")

// Hub shares one Router among the loops of a node, so that other nodes see one node
// however many loops it has. Each loop uses the Hub through its own Port.
//
// With several loops, a mutex guards the Router. What the Router passes to a local
// shard or session then goes into the queue of the loop that owns it, and so behaves
// like a message on a link: it arrives later, in order, and may be rejected. With one
// loop there is no lock and no queue.
type Hub struct {
	// Immutable.
	router     *Router
	ports      []*Port
	shardLoops int
	direct     bool

	mu       sync.Mutex
	replicas map[uint32]replicaState
	decoded  bool // the Router is passing on messages that it has decoded, which need no copy
}

// replicaState is what a loop last published about its replica of a shard.
type replicaState struct {
	term  uint64
	leads bool

	// The leader that it follows, or 0; see Config.Follows.
	leader     uint16
	leaderTerm uint64
	followedAt time.Time
}

// Loop is what a Hub needs of a loop. Only that loop uses Local and Follows, which mean
// the same as in Config.
type Loop struct {
	Local   LocalShards
	Follows func(shard uint32) (node uint16, term uint64, ok bool)
	// Wake makes the loop call Port.Dispatch soon. Any loop may call it.
	Wake func()
}

// NewHub returns a Hub with a new Router. The first shardLoops of the loops own shards.
// It sets the Local, Follows, Receiver and Sessions of cfg.
func NewHub(cfg Config, loops []Loop, shardLoops int) *Hub {
	h := &Hub{shardLoops: shardLoops, direct: len(loops) == 1, replicas: map[uint32]replicaState{}}
	for _, l := range loops {
		h.ports = append(h.ports, &Port{hub: h, loop: l})
	}
	cfg.Local, cfg.Follows = loops[0].Local, loops[0].Follows
	if !h.direct {
		cfg.Local, cfg.Follows, cfg.Receiver, cfg.Sessions = queuedShards{h}, queuedShards{h}.follows, queuedSessions{h}, queuedSessions{h}
	}
	h.router = New(cfg)
	h.router.loops = len(loops)
	return h
}

// Port returns the Port of a loop.
func (h *Hub) Port(loop int) *Port { return h.ports[loop] }

// LoopOfShard returns which of a node's shard loops owns a Raft group. It decides where
// the group is stored, so it must never change.
func LoopOfShard(shard uint32, shardLoops int) int { return int(shard) % shardLoops }

func (h *Hub) ofShard(shard uint32) *Port { return h.ports[LoopOfShard(shard, h.shardLoops)] }

// With calls f with the Router, which f must not keep. Any loop may call it.
func (h *Hub) With(f func(*Router)) {
	h.lock()
	defer h.unlock()
	f(h.router)
}

func (h *Hub) lock() {
	if !h.direct {
		h.mu.Lock()
	}
}

func (h *Hub) unlock() {
	if !h.direct {
		h.mu.Unlock()
	}
}

// Receive is Router.Receive.
func (h *Hub) Receive(k Kind, from string, batch []byte) {
	h.lock()
	defer h.unlock()
	h.decoded = true
	h.router.Receive(k, from, batch)
	h.decoded = false
}

// Behind reports whether a loop has enough input from other nodes for its next round.
func (h *Hub) Behind() bool {
	h.lock()
	defer h.unlock()
	return slices.ContainsFunc(h.ports, func(p *Port) bool { return p.queue.remote >= limits.LoopBacklog })
}

// Suspect is Router.Suspect.
func (h *Hub) Suspect(conn Conn) bool {
	h.lock()
	defer h.unlock()
	return h.router.Suspect(conn)
}

// KnowsSessions is Router.KnowsSessions.
func (h *Hub) KnowsSessions(shard uint32) bool {
	h.lock()
	defer h.unlock()
	return h.router.KnowsSessions(shard)
}

// Handicap is Router.Handicap.
func (h *Hub) Handicap(node uint16) balance.Handicap {
	h.lock()
	defer h.unlock()
	return h.router.Handicap(node)
}

// Unsteady is Router.Unsteady.
func (h *Hub) Unsteady(node uint16) bool {
	h.lock()
	defer h.unlock()
	return h.router.Unsteady(node)
}

// queuedShards is the Router's LocalShards with several loops. The Hub is locked.
type queuedShards struct{ hub *Hub }

func (q queuedShards) Leads(shard uint32) (term uint64, leads bool) {
	r := q.hub.replicas[shard]
	// A stalled loop does not know that it was replaced.
	return r.term, r.leads && r.term >= q.hub.router.directory.Term(shard)
}

func (q queuedShards) follows(shard uint32) (node uint16, term uint64, ok bool) {
	r := q.hub.replicas[shard]
	return r.leader, r.leaderTerm, r.leader != 0 && q.hub.router.cfg.Now().Sub(r.followedAt) <= HeartbeatEvery
}

func (q queuedShards) Tell(shard uint32, user string, in nodepb.Input) error {
	to := &q.hub.ofShard(shard).queue
	traits := in.Traits()
	if to.full() && !traits.Essential {
		return errLoopBusy
	}
	if m, ok := in.(encoder); ok && traits.Immutable && !q.hub.decoded {
		to.share(item{message: m, user: user})
		return nil
	}
	req, ok := toRequest(user, in)
	if !ok {
		return errEncode
	}
	return to.add(KindRequests, req, q.hub.decoded)
}

func (q queuedShards) Receive(m *wirepb.RelayMessage) {
	r := relayed{kind: m.GetKind(), src: m.GetSrc(), dst: m.GetDst()}
	if to := &q.hub.ofShard(r.to()).queue; to.full() || to.add(KindRelay, m, q.hub.decoded) != nil {
		q.hub.router.cfg.Metrics.drop(dropRelay)
	}
}

func (q queuedShards) EvictStale(stale func(conn Conn) bool) {
	h := q.hub
	locked := func(conn Conn) (is bool) {
		h.With(func(*Router) { is = stale(conn) })
		return is
	}
	for _, p := range h.ports[:h.shardLoops] {
		p.evictionsQueued++
		p.queue.call(0, func() {
			p.evictionsBegun++
			p.loop.Local.EvictStale(locked)
		})
	}
}

func (q queuedShards) Evicted() bool {
	return !slices.ContainsFunc(q.hub.ports, func(p *Port) bool { return p.evictionsDone != p.evictionsQueued })
}

// queuedSessions is the Router's SessionManager with several loops. The Hub is locked.
type queuedSessions struct{ hub *Hub }

func (q queuedSessions) Deliver(conn Conn, msg proto.Message) {
	switch msg.(type) {
	case *nodepb.Sent, *nodepb.Push: // they have waited for a batch, so no actor changes them
		if !q.hub.decoded {
			if to := q.queueOf(conn); to != nil {
				to.share(item{message: msg.(encoder), conn: conn})
			}
			return
		}
	}
	d := &wirepb.Delivery{Conn: conn}
	if !setDelivery(d, msg) {
		q.hub.router.cfg.Metrics.drop(dropKind)
		return
	}
	q.add(d)
}

func (q queuedSessions) Lost(conn Conn, user string) {
	q.add(&wirepb.Delivery{Conn: conn, Body: &wirepb.Delivery_Lost{Lost: &wirepb.Lost{User: user}}})
}

func (q queuedSessions) Unknown(conn Conn) {
	q.add(&wirepb.Delivery{Conn: conn, Body: &wirepb.Delivery_Unknown{Unknown: &wirepb.Unknown{}}})
}

func (q queuedSessions) add(d *wirepb.Delivery) {
	if to := q.queueOf(d.GetConn()); to != nil && to.add(KindDeliveries, d, q.hub.decoded) != nil {
		q.hub.router.cfg.Metrics.drop(dropKind)
		to.dropped = true
	}
}

// queueOf returns the queue for a delivery, or nil if the delivery is dropped.
func (q queuedSessions) queueOf(conn Conn) *queue {
	h, loop := q.hub, loopOf(conn)
	if loop >= len(h.ports) {
		h.router.cfg.Metrics.drop(dropEnded)
		return nil
	}
	to := &h.ports[loop].queue
	if to.fullOfDeliveries() {
		h.router.cfg.Metrics.drop(dropFull)
		to.dropped = true
		return nil
	}
	return to
}

func (q queuedSessions) LeaderChanged(affected func(user string) bool) {
	for _, p := range q.hub.ports {
		p.announce(affected, p.clients.LeaderChanged)
	}
}

func (q queuedSessions) Unreachable(affected func(user string) bool) {
	for _, p := range q.hub.ports {
		p.announce(affected, p.clients.Unreachable)
	}
}

func (q queuedSessions) Unsure(affected func(user string) bool, before time.Time) {
	for _, p := range q.hub.ports {
		p.queue.call(0, func() { p.clients.Unsure(affected, before) })
	}
}
