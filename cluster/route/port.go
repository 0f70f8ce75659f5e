package route

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// Port is one loop's access to the Hub. Only that loop calls its methods, except Post.
type Port struct {
	// Immutable once the loops run.
	hub     *Hub
	loop    Loop
	clients SessionManager

	// Owned by the loop.
	spare          queue
	toWake         []*Port
	evictionsBegun int

	// Guarded by the Hub.
	queue                          queue
	unannounced                    []func(user string) bool // the leader changes that wait in queue
	evictionsQueued, evictionsDone int
}

// Bind sets the receivers of the loop's deliveries. They are not part of Loop because they
// need the Port to be constructed. Only the first loop has requests.
func (p *Port) Bind(sessions SessionManager, requests Requests) {
	p.clients = sessions
	if requests != nil {
		p.clients = clients{sessions, requests}
	}
	if p.hub.direct {
		p.hub.router.cfg.Receiver, p.hub.router.cfg.Sessions = p.clients, p.clients
	}
}

// Tell is Router.Tell.
func (p *Port) Tell(user string, in nodepb.Input) error {
	h := p.hub
	if h.direct {
		return h.router.Tell(user, in)
	}
	now := h.router.cfg.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.router.detectPause(now)
	h.router.reportLeaderChanges()
	// A session must know of a leader change before it uses the new term. Otherwise a send would
	// pass for that of an attached session: see epoch.go.
	for _, affected := range p.unannounced {
		send, _ := in.(*nodepb.Send)
		if !in.Traits().Essential && (affected(user) || send != nil && affected(send.GetOrigin().GetUser())) {
			return fault.ErrLeaderChanged
		}
	}
	return h.router.Tell(user, in)
}

// announce queues the news that some users' actors are gone. The Hub is locked.
func (p *Port) announce(affected func(user string) bool, tell func(affected func(user string) bool)) {
	p.unannounced = append(p.unannounced, affected)
	p.queue.call(0, func() {
		p.hub.With(func(*Router) { p.unannounced = p.unannounced[1:] })
		tell(affected)
	})
}

// Forward sends a message to a shard that another loop or another node leads.
func (p *Port) Forward(shard uint32, m *wirepb.RelayMessage) {
	p.hub.With(func(x *Router) {
		if _, leads := x.cfg.Local.Leads(shard); leads && p.hub.ofShard(shard) != p {
			x.cfg.Local.Receive(m)
			return
		}
		x.Forward(shard, m)
	})
}

// Post has the Port's loop call f, which holds so many bytes. A full queue drops f unless
// it is reliable. Any loop may call Post.
func (p *Port) Post(bytes int, reliable bool, f func()) {
	if p.hub.direct {
		f()
		return
	}
	p.hub.With(func(x *Router) {
		if p.queue.full() && !reliable {
			x.cfg.Metrics.drop(dropFull)
			return
		}
		p.queue.call(bytes, f)
	})
}

// Pending reports whether Dispatch has work.
func (p *Port) Pending() bool {
	p.hub.lock()
	defer p.hub.unlock()
	return len(p.queue.items) > 0
}

// OthersBacklog returns the length of the longest queue of another loop.
func (p *Port) OthersBacklog() (longest int) {
	p.hub.lock()
	defer p.hub.unlock()
	for _, other := range p.hub.ports {
		if other != p {
			longest = max(longest, len(other.queue.items))
		}
	}
	return longest
}

// Dispatch passes the loop's queue to its shards and sessions.
func (p *Port) Dispatch() {
	h := p.hub
	if h.direct {
		return
	}
	h.mu.Lock()
	q := p.queue
	p.queue = p.spare
	if q.dropped {
		everyone, now := func(string) bool { return true }, h.router.cfg.Now()
		p.announce(everyone, p.clients.LeaderChanged)
		p.queue.call(0, func() { p.clients.Unsure(everyone, now) })
	}
	p.unlockAndWake()
	for i := range q.items {
		it := &q.items[i]
		if it.call != nil {
			it.call()
			continue
		}
		switch m := q.messageOf(it).(type) {
		case *wirepb.Request:
			p.tellShard(m.GetUser(), fromRequest(m))
		case *wirepb.Delivery:
			handOver(p.clients, m)
		case *wirepb.RelayMessage:
			p.loop.Local.Receive(m)
		case nodepb.Input:
			p.tellShard(it.user, m)
		case proto.Message:
			p.clients.Deliver(it.conn, m)
		}
	}
	p.spare = q.emptied()
}

// tellShard passes an input to a shard of this loop, or rejects it.
func (p *Port) tellShard(user string, in nodepb.Input) {
	shard := p.hub.router.shardFor(user, in)
	_, leads := p.loop.Local.Leads(shard)
	if leads && p.loop.Local.Tell(shard, user, in) == nil {
		return
	}
	kind, tag, awaited := kindOf(in.Traits())
	if !awaited {
		return
	}
	p.asShard(shard, func(x *Router) {
		if conn := in.Traits().Conn; x.cfg.Prefix.Ours(conn) {
			x.refuse(conn, kind, tag, user, rejectionFault(leads))
		} else {
			x.delivery.Body = &wirepb.Delivery_Rejected{Rejected: &wirepb.Rejected{User: user, Busy: leads, Kind: kind, Tag: tag}}
			x.deliver(shard, conn)
		}
	})
}

// Flush sends the round's output to other nodes and loops.
func (p *Port) Flush() {
	p.hub.lock()
	p.hub.router.Flush()
	p.unlockAndWake()
}

// unlockAndWake wakes the other loops that have work. Waking them only twice in a round
// lets messages share the wake-up.
func (p *Port) unlockAndWake() {
	p.toWake = p.toWake[:0]
	for _, other := range p.hub.ports {
		if q := &other.queue; other != p && len(q.items) > 0 && !q.woken {
			q.woken = true
			p.toWake = append(p.toWake, other)
		}
	}
	p.hub.unlock()
	for _, other := range p.toWake {
		other.loop.Wake()
	}
}

// Tick publishes the state of the loop's replicas. Call it with every Raft tick.
func (p *Port) Tick() {
	h := p.hub
	if h.direct {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.loop.Local.Evicted() {
		p.evictionsDone = p.evictionsBegun
	}
	now := h.router.cfg.Now()
	for shard := uint32(1); shard <= h.router.cfg.Shards; shard++ {
		if h.ofShard(shard) != p {
			continue
		}
		var r replicaState
		r.term, r.leads = p.loop.Local.Leads(shard)
		if leader, term, ok := p.loop.Follows(shard); ok {
			r.leader, r.leaderTerm, r.followedAt = leader, term, now
		}
		h.replicas[shard] = r
	}
}

// asShard calls f with a Router that knows the present term of one of the loop's shards.
func (p *Port) asShard(shard uint32, f func(*Router)) {
	h := p.hub
	if h.direct {
		f(h.router)
		return
	}
	term, leads := p.loop.Local.Leads(shard)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.replicas[shard] = replicaState{term: term, leads: leads}
	f(h.router)
}

// BecameLeader is Router.BecameLeader.
func (p *Port) BecameLeader(shard uint32) {
	p.asShard(shard, func(x *Router) { x.BecameLeader(shard) })
}

// Output routes what the actors of one shard send to clients. It implements
// host.Gateway.
type Output struct {
	port  *Port
	shard uint32
}

// Output returns the Output of one of the loop's shards.
func (p *Port) Output(shard uint32) *Output { return &Output{p, shard} }

// Deliver sends msg to a connection or request on any node.
func (o *Output) Deliver(conn Conn, msg proto.Message) {
	o.port.asShard(o.shard, func(x *Router) { x.Deliver(o.shard, conn, msg) })
}

// Lost tells a connection that the user's actor has forgotten it.
func (o *Output) Lost(conn Conn, user string) {
	o.port.asShard(o.shard, func(x *Router) { x.Lost(o.shard, conn, user) })
}

// Unknown tells a connection that the outcome of its request is unknown.
func (o *Output) Unknown(conn Conn) {
	o.port.asShard(o.shard, func(x *Router) { x.Unknown(o.shard, conn) })
}

// Left tells all nodes that the shard's term has ended here.
func (o *Output) Left(shard uint32) { o.port.asShard(shard, func(x *Router) { x.Left(shard) }) }
