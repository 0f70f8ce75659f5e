package sim

import (
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// routing connects a node's sessions, its actors and the other nodes through the real
// router, as node does.
type routing struct {
	node     *node
	stamp    route.IDPrefix
	hub      *route.Hub
	exchange *route.Router // the simulation has one goroutine, so it needs no lock
	mail     []*wirepb.RelayMessage
}

func newRouting(n *node) *routing {
	o := &routing{node: n}
	loop := route.Loop{Local: owners{o}, Follows: n.follows, Wake: func() { n.post(func() {}) }}
	o.hub = route.NewHub(route.Config{
		Incarnation: uint64(n.incarnation), ShardOf: n.world.shardOf,
		Now: n.world.mono, Transport: peerTransport{n}, Members: memberList{n}, Clocks: n.clocks(),
		Load: n.load, SampleLink: n.sampleLink,
		Relayed: func(number uint16) bool { return number != 0 && int(number) == n.world.shape.gateway },
	}, slices.Repeat([]route.Loop{loop}, n.loops()), n.loops())
	o.hub.With(func(x *route.Router) { o.exchange = x })
	for i := range n.loops() {
		o.hub.Port(i).Bind(gate{n, i}, nil)
	}
	if n.belongs {
		o.open()
	}
	return o
}

// open starts routing, once the cluster has admitted the node.
func (o *routing) open() {
	n := o.node
	o.stamp = route.NewIDPrefix(uint16(n.number), uint64(n.incarnation))
	o.exchange.Open(o.stamp, uint32(n.world.shape.shards))
}

// peerTransport implements route.Transport.
type peerTransport struct{ *node }

// NewMessage returns a buffer that begins with the kind.
func (peerTransport) NewMessage(k route.Kind, room int) []byte {
	return append(make([]byte, 0, 1+room), byte(k))
}

var errFull = errors.New("sim: the link is full")

func (c peerTransport) Send(to string, body []byte) error { return c.send(to, body, 0) }

func (c peerTransport) SendSoon(to string, body []byte) error {
	return c.send(to, body, limits.LinkDelay.Microseconds())
}

func (c peerTransport) send(to string, body []byte, within micros) error {
	other, kind := c.world.named[to], route.Kind(body[0])
	c.world.census.count(work{bytes: float64(len(body))})
	if !c.world.net.reliableWithin(within, c.number, other.number, func() { other.routing.hub.Receive(kind, c.name, body[1:]) },
		func() { c.routing.exchange.Undelivered(kind, to, [][]byte{body[1:]}) }) {
		return errFull
	}
	return nil
}

func (c peerTransport) SendUnreliable(to string, body []byte) {
	other := c.world.named[to]
	c.world.census.count(work{bytes: float64(len(body))})
	c.world.net.loose(c.number, other.number, func() { other.routing.hub.Receive(route.Kind(body[0]), c.name, body[1:]) })
}

// memberList implements route.Members: the view that the node knows.
type memberList struct{ *node }

func (r memberList) Number(name string) (uint16, bool) {
	if name == r.name {
		return r.routing.stamp.Node(), true
	}
	m, ok := r.agent.view.Node(name)
	return m.Number, ok
}

func (r memberList) Node(number uint16) (string, bool) {
	if number == r.routing.stamp.Node() {
		return r.name, true
	}
	m, ok := r.agent.view.Member(number)
	return m.Node, ok
}

func (r memberList) Others() (list []string) {
	if r.agent.view == nil {
		return nil
	}
	for i := range r.agent.view.Members {
		if m := &r.agent.view.Members[i]; m.Node != r.name {
			list = append(list, m.Node)
		}
	}
	return list
}

// owners implements route.Owners.
type owners struct{ *routing }

func (o owners) Leads(shard uint32) (term uint64, leads bool) {
	if r := o.node.shards[shard]; r != nil && r.host != nil {
		return r.host.Term(), r.host.Leading()
	}
	return 0, false
}

func (o owners) Tell(shard uint32, user string, in nodepb.Input) error {
	return o.node.shards[shard].host.Tell(user, in)
}

func (o owners) Receive(l *wirepb.RelayMessage) { o.mail = append(o.mail, l) }

func (o owners) EvictStale(ended func(conn route.Conn) bool) {
	for _, r := range o.node.order {
		if r.host != nil {
			r.host.EvictSessions(ended)
		}
	}
}

func (o owners) Evicted() bool {
	return !slices.ContainsFunc(o.node.order, func(r *replica) bool { return r.host != nil && !r.host.SessionsEvicted() })
}

// users implements session.Users. It records each send that the router accepts.
type users struct {
	*node
	loop int
}

func (u users) Tell(user string, msg nodepb.Input) error {
	err := u.routing.hub.Port(u.loop).Tell(user, msg)
	if m, ok := msg.(*nodepb.Send); ok && err == nil && u.world.census == nil {
		u.world.bounds.told(u.node, m)
		id := ident.MessageIDString(m.GetId())
		u.world.passedOn[id]++
		u.world.copied[id] = len(m.GetOthers()) > 0
	}
	return err
}

// follows returns the leader that the node's replica follows.
func (n *node) follows(shard uint32) (number uint16, term uint64, ok bool) {
	if n.shards[shard] == nil {
		return 0, 0, false
	}
	leader, term, ok := n.shards[shard].group.LiveLeader()
	if !ok {
		return 0, 0, false
	}
	m, ok := n.agent.view.Node(leader)
	return m.Number, term, ok
}

// gate implements route.Gateway and route.Sessions.
type gate struct {
	*node
	loop int
}

func (g gate) Deliver(conn route.Conn, msg proto.Message) {
	if _, forTheLoop := msg.(*nodepb.RollCall); !forTheLoop {
		g.mine(conn)
	}
	g.sessions[g.loop].Deliver(conn, msg)
}

func (g gate) Lost(conn route.Conn, user string) {
	g.mine(conn)
	g.sessions[g.loop].Lost(conn, user)
}

func (g gate) Unknown(conn route.Conn) {
	g.mine(conn)
	g.sessions[g.loop].Unknown(conn)
}

func (g gate) LeaderChanged(lived func(user string) bool) { g.sessions[g.loop].LeaderChanged(lived) }
func (g gate) Unsure(lived func(user string) bool, before time.Time) {
	g.sessions[g.loop].Unsure(lived, before)
}

func (g gate) Unreachable(lived func(user string) bool) {
	g.note("is cut off from some shards")
	g.world.stats.partings++
	g.sessions[g.loop].Unreachable(lived)
}

// mine checks that this incarnation opened the connection.
func (g gate) mine(conn route.Conn) {
	if !g.sockets.opened[conn] {
		g.world.fault("n%d, life %d: something comes for %s, which it never opened", g.number, g.incarnation, route.Name(conn))
	}
}

// toConn delivers an actor's output to a connection.
func (o *routing) toConn(shard uint32, conn uint64, msg proto.Message) {
	w := o.node.world
	if a, ok := msg.(*nodepb.Answer); ok {
		w.answered(proto.CloneOf(a))
		return
	}
	if _, push := msg.(*nodepb.Push); push && w.gaps > 0 && w.chance(w.gaps) {
		o.node.note("a push to %x is lost on its way", conn)
		w.stats.gaps++
		return
	}
	o.output(shard).Deliver(conn, msg)
}

// router carries the shards' messages to each other, between their steps.
type router struct{ *routing }

func (o *routing) post(kind wirepb.RelayMessage_Kind, src, dst uint32, number uint64, step *storepb.Step) {
	if step != nil {
		step = proto.CloneOf(step)
	}
	o.mail = append(o.mail, &wirepb.RelayMessage{Kind: kind, Src: src, Dst: dst, Number: number, Step: step})
}

// Relay and the following methods implement host.Router.
func (r router) Relay(src, dst uint32, number uint64, step *storepb.Step) {
	r.post(wirepb.RelayMessage_STEP, src, dst, number, step)
}

func (r router) Confirm(src, dst uint32, number uint64) {
	r.post(wirepb.RelayMessage_CONFIRM, src, dst, number, nil)
}

func (r router) Resend(src, dst uint32, from uint64) {
	r.post(wirepb.RelayMessage_RESEND, src, dst, from, nil)
}

func (r router) Post(src, dst uint32, step *storepb.Step) {
	r.post(wirepb.RelayMessage_TELL, src, dst, 0, step)
}

func (r router) ConfirmEarly(src, dst uint32, step *storepb.Step) {
	r.post(wirepb.RelayMessage_TOLD, src, dst, 0, step)
}

// deliver passes the queued messages to their shards' leaders.
func (o *routing) deliver() {
	mail := o.mail
	o.mail = nil
	for _, l := range mail {
		to := l.GetSrc()
		if l.GetKind() == wirepb.RelayMessage_STEP || l.GetKind() == wirepb.RelayMessage_TELL {
			to = l.GetDst()
		}
		if r := o.node.shards[to]; r != nil && r.host.Leading() {
			hand(r.host, l)
			continue
		}
		o.port(to).Forward(to, l)
	}
}

func hand(s *host.Shard, l *wirepb.RelayMessage) {
	switch l.GetKind() {
	case wirepb.RelayMessage_STEP:
		_ = s.TakeStep(l.GetSrc(), l.GetNumber(), l.GetStep()) // a refused step is sent again
	case wirepb.RelayMessage_CONFIRM:
		s.TakeConfirm(l.GetDst(), l.GetNumber())
	case wirepb.RelayMessage_RESEND:
		s.TakeResend(l.GetDst(), l.GetNumber())
	case wirepb.RelayMessage_TELL:
		s.TakePosted(l.GetSrc(), l.GetStep())
	case wirepb.RelayMessage_TOLD:
		s.TakeEarlyConfirm(l.GetStep())
	default:
	}
}
