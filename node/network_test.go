package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/session"
)

// network runs a few nodes in one goroutine, with real actors, sessions and routers.
// The test controls consensus, and the links behave as cluster/peer promises.
type network struct {
	t      *testing.T
	now    time.Time
	nodes  map[string]*fakeNode
	groups map[uint32]*consensus
	cut    map[[2]string]bool // the link from the first node to the second is down
	full   map[[2]string]bool // the link rejects messages
}

// Users of shard 1 are those whose name begins with a, and so on.
const testShards = 3

func testShardOf(user string) uint32 { return uint32(user[0]-'a')%testShards + 1 }

// consensus of one shard: the log that every replica applies.
type consensus struct {
	shard   uint32
	term    uint64
	leader  string
	entries [][]byte
	terms   []uint64
}

type fakeNode struct {
	network     *network
	name        string
	number      uint16
	incarnation uint64
	paused      bool
	stamp       route.IDPrefix
	shards      map[uint32]*host.Shard
	replicas    map[uint32]*replica
	table       *route.ShardTable
	router      *route.Router
	port        *route.Port
	sessions    *session.Gateway
	inbox       []packet
	clients     map[uint64]*client // by connection, in this incarnation
	opened      uint64
	ended       []uint64 // connections that the sessions closed
}

// packet is a message in transit.
type packet struct {
	from        string
	incarnation uint64 // that it is meant for
	kind        route.Kind
	body        []byte
}

// replica is one node's copy of a shard. Its rows survive a restart.
type replica struct {
	fakeNode *fakeNode
	group    *consensus
	rows     map[string][]byte
	applied  int
	token    uint64
	data     []byte
	busy     bool
}

func newNetwork(t *testing.T, names ...string) *network {
	s := &network{
		t: t, now: time.Unix(1_750_000_000, 0), nodes: map[string]*fakeNode{}, groups: map[uint32]*consensus{},
		cut: map[[2]string]bool{}, full: map[[2]string]bool{},
	}
	for id := uint32(1); id <= testShards; id++ {
		s.groups[id] = &consensus{shard: id}
	}
	for i, name := range names {
		s.nodes[name] = &fakeNode{network: s, name: name, number: uint16(i + 1), replicas: map[uint32]*replica{}}
	}
	for _, i := range s.each() {
		i.start()
	}
	return s
}

func (s *network) each() []*fakeNode {
	var list []*fakeNode
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		list = append(list, s.nodes[name])
	}
	return list
}

// start begins the node's next incarnation.
func (i *fakeNode) start() {
	t := i.network.t
	i.incarnation++
	i.inbox, i.clients, i.shards, i.opened, i.ended = nil, map[uint64]*client{}, map[uint32]*host.Shard{}, 0, nil
	i.stamp = route.NewIDPrefix(i.number, i.incarnation)
	i.table = route.NewShardTable()
	hub := route.NewHub(route.Config{
		Prefix: i.stamp, Incarnation: i.incarnation, Shards: testShards, ShardOf: testShardOf, Now: func() time.Time { return i.network.now },
		Transport: i, Members: i,
	}, []route.Loop{{Local: i.table}}, 1)
	hub.With(func(x *route.Router) { i.router, i.port = x, hub.Port(0) })
	system := host.NewSystem()
	kinds := actor.Kinds{user.Kind(user.DefaultSettings())}
	t.Cleanup(system.Close)
	for id, group := range i.network.groups {
		r := i.replicas[id]
		if r == nil {
			r = &replica{rows: map[string][]byte{}}
			i.replicas[id] = r
		}
		r.fakeNode, r.group, r.busy = i, group, false
		s, err := host.New(host.Config{
			Shard: id, Space: mailbox.Space{Shard: id}, System: system, Store: r, Gateway: i.port.Output(id), Router: i.table.Relay(), ShardOf: testShardOf,
			Kinds: kinds,
			Now:   func() uint64 { return uint64(i.network.now.UnixMilli()) }, Fail: func(err error) { t.Error(err) },
		})
		if err != nil {
			t.Fatal(err)
		}
		s.Bind(r)
		i.shards[id] = s
		i.table.Add(id, s)
	}
	var err error
	i.sessions, err = session.New(session.DefaultConfig().Named(i.name), fakeConns{i}, i.router, i, func() time.Time { return i.network.now },
		slog.New(slog.DiscardHandler), session.NewMetrics(nil))
	if err != nil {
		t.Fatal(err)
	}
	i.port.Bind(i.sessions, nil)
}

// Store, of rows that a test may hold in a map.

func (r *replica) Put(k, v []byte)    { r.rows[string(k)] = bytes.Clone(v) }
func (r *replica) PutNew(k, v []byte) { r.Put(k, v) }
func (r *replica) Delete(k []byte)    { delete(r.rows, string(k)) }
func (r *replica) Get(k []byte) ([]byte, bool, error) {
	v, ok := r.rows[string(k)]
	return v, ok, nil
}

func (r *replica) Scan(prefix, from []byte, fn func(k, v []byte) bool) error {
	for _, k := range slices.Sorted(maps.Keys(r.rows)) {
		if strings.HasPrefix(k, string(prefix)) && k >= string(from) && !fn([]byte(k), []byte(r.rows[k])) {
			break
		}
	}
	return nil
}

// Raft, as far as a host sees it.

func (r *replica) Propose(token uint64, data []byte) error { return r.begin(token, data) }
func (r *replica) Read(token uint64) error                 { return r.begin(token, nil) }

func (r *replica) begin(token uint64, data []byte) error {
	r.busy, r.token, r.data = true, token, data
	return nil
}

// round applies what is committed. If the other nodes also see this replica as the leader, it
// commits what it proposed.
func (r *replica) round() {
	s := r.fakeNode.shards[r.group.shard]
	leads := r.group.leader == r.fakeNode.name && s.Term() == r.group.term
	if r.busy && s.Leading() && leads && r.data != nil {
		r.group.entries, r.group.terms = append(r.group.entries, bytes.Clone(r.data)), append(r.group.terms, r.group.term)
	}
	for ; r.applied < len(r.group.entries); r.applied++ {
		if err := s.Apply(uint64(r.applied+1), r.group.terms[r.applied], r.group.entries[r.applied]); err != nil {
			r.fakeNode.network.t.Fatal(err)
		}
	}
	if r.busy && s.Leading() && leads {
		r.busy = false
		if r.data == nil {
			s.Confirmed(r.token)
		} else {
			s.Committed(r.token)
		}
	}
}

// lead makes a node the shard's leader. The old leader does not know until depose.
func (s *network) lead(shard uint32, name string) {
	g := s.groups[shard]
	g.term, g.leader = g.term+1, name
	i := s.nodes[name]
	i.replicas[shard].round()
	i.shards[shard].Lead(g.term)
}

// depose tells a node that it leads a shard no longer.
func (s *network) depose(shard uint32, name string) {
	s.nodes[name].replicas[shard].busy = false
	s.nodes[name].shards[shard].Follow()
}

// Members.

func (i *fakeNode) Number(node string) (uint16, bool) {
	to := i.network.nodes[node]
	if to == nil {
		return 0, false
	}
	return to.number, true
}

func (i *fakeNode) Node(number uint16) (string, bool) {
	for _, to := range i.network.nodes {
		if to.number == number {
			return to.name, true
		}
	}
	return "", false
}

func (i *fakeNode) Others() (others []string) {
	for _, to := range i.network.each() {
		if to != i {
			others = append(others, to.name)
		}
	}
	return others
}

// Transport.

// NewMessage of a kind, which is its first byte.
func (i *fakeNode) NewMessage(k route.Kind, _ int) []byte { return []byte{byte(k)} }

func (i *fakeNode) Send(to string, body []byte) error {
	if i.network.full[[2]string{i.name, to}] {
		return peer.ErrFull
	}
	other := i.network.nodes[to]
	other.inbox = append(other.inbox, packet{i.name, other.incarnation, route.Kind(body[0]), body[1:]})
	return nil
}

func (i *fakeNode) SendUnreliable(to string, body []byte) {
	if !i.network.cut[[2]string{i.name, to}] && !i.network.nodes[to].paused {
		_ = i.Send(to, body)
	}
}

// crash restarts a node. Messages in transit to it return to their senders as lost.
func (s *network) crash(name string) {
	i := s.nodes[name]
	for _, g := range s.groups {
		if g.leader == name {
			g.leader = ""
		}
	}
	lost := i.inbox
	i.start()
	for _, b := range lost {
		s.nodes[b.from].router.Undelivered(b.kind, name, [][]byte{b.body})
	}
}

// round of every node that is awake.
func (s *network) round() (moved bool) {
	for _, i := range s.each() {
		if i.paused {
			continue
		}
		var kept []packet
		inbox := i.inbox
		i.inbox = nil
		for _, b := range inbox {
			if s.cut[[2]string{b.from, i.name}] {
				kept = append(kept, b)
				continue
			}
			moved = true
			i.router.Receive(b.kind, b.from, b.body)
		}
		i.inbox = append(kept, i.inbox...)
		moved = i.table.Relay().Pending() || moved
		i.table.Relay().Deliver(i.port)
		for _, id := range slices.Sorted(maps.Keys(i.shards)) {
			i.shards[id].Flush()
			moved = moved || i.replicas[id].busy && s.groups[id].leader == i.name
			i.replicas[id].round()
		}
		for _, conn := range i.ended {
			i.sessions.Closed(conn)
		}
		i.ended = nil
		i.sessions.Flush()
		moved = i.router.Pending() || i.sessions.Due() || moved
		i.router.Flush()
	}
	return moved
}

// runUntilIdle runs rounds until nothing moves.
func (s *network) runUntilIdle() {
	s.t.Helper()
	for range 10_000 {
		if !s.round() {
			return
		}
	}
	s.t.Fatal("the network never becomes idle")
}

// after lets time pass.
func (s *network) after(d time.Duration) {
	s.t.Helper()
	const tick = 50 * time.Millisecond
	for end := s.now.Add(d); s.now.Before(end); {
		s.now = s.now.Add(tick)
		for _, i := range s.each() {
			if i.paused {
				continue
			}
			for _, id := range slices.Sorted(maps.Keys(i.shards)) {
				i.shards[id].Tick()
			}
			i.router.Tick()
			i.sessions.Sweep()
		}
		s.runUntilIdle()
	}
}

// Clients.

// client is a device's connection, and all that it was sent.
type client struct {
	fakeNode *fakeNode
	conn     uint64
	who      string
	got      []*clientpb.ServerFrame
	closed   uint16
	sent     map[string]uint64 // order by id
	errors   map[string]string // code by id
}

// connect connects a linked device. who serves as its token.
func (s *network) connect(at, who string) *client {
	s.t.Helper()
	i := s.nodes[at]
	i.opened++
	c := &client{fakeNode: i, conn: i.stamp.Connection(i.opened), who: who, sent: map[string]uint64{}, errors: map[string]string{}}
	i.clients[c.conn] = c
	i.sessions.Opened(c.conn, netip.Addr{}, frames.JSON, who)
	c.write(`{"hello":{}}`)
	s.runUntilIdle()
	return c
}

func (c *client) write(line string) {
	if c.closed == 0 {
		c.fakeNode.sessions.Message(c.conn, frames.JSON, []byte(line))
	}
}

func messageID(n int) string { return fmt.Sprintf("01935b3e-0000-7000-8000-%012d", n) }

func (c *client) send(to string, ids ...int) {
	for _, n := range ids {
		delete(c.errors, messageID(n))
		c.write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":%q},"payload":"aGk="}}`, messageID(n), to))
	}
}

// delivered returns the ids of the messages that the client received, in order.
func (c *client) delivered() (ids []string) {
	for _, f := range c.got {
		if d := f.GetDeliver(); d != nil {
			ids = append(ids, d.GetId())
		}
	}
	return ids
}

// fakeConns implements session.Conns.
type fakeConns struct{ *fakeNode }

func (q fakeConns) Send(conn uint64, data []byte) {
	c := q.clients[conn]
	for _, line := range bytes.Split(data, []byte("\n")) {
		f := &clientpb.ServerFrame{}
		if err := protojson.Unmarshal(line, f); err != nil {
			q.network.t.Fatalf("%s: %v", line, err)
		}
		c.got = append(c.got, f)
		if s := f.GetSent(); s != nil {
			c.sent[s.GetId()] = s.GetOrder()
		}
		if e := f.GetError(); e != nil {
			c.errors[e.GetId()] = e.GetCode()
		}
	}
}

func (q fakeConns) Pending(uint64) int                                      { return 0 }
func (q fakeConns) Read(uint64, session.Reading)                            {}
func (q fakeConns) Admit(uint64, time.Duration, time.Time, session.Arrival) {}
func (q fakeConns) Close(conn uint64, code uint16, _ string) {
	q.clients[conn].closed = code
	q.ended = append(q.ended, conn)
}

var errToken = errors.New("not a token")

// Identify accepts tokens such as "alice/1".
func (i *fakeNode) Identify(token string) (session.Identity, error) {
	name, device, ok := strings.Cut(token, "/")
	if !ok {
		return session.Identity{}, errToken
	}
	return session.Identity{User: name, Device: uint32(device[0] - '0'), Expires: i.network.now.Add(time.Hour)}, nil
}

// register a user with one device.
func (s *network) register(name string) {
	s.t.Helper()
	for _, in := range []*nodepb.Ask{
		{User: name, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: name, Password: "x"}}},
		{User: name, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "phone", Password: "x"}}},
	} {
		g := s.groups[testShardOf(name)]
		if err := s.nodes[g.leader].shards[g.shard].Tell(name, in); err != nil {
			s.t.Fatal(err)
		}
		s.runUntilIdle()
	}
}

func (i *fakeNode) SendSoon(to string, body []byte) error { return i.Send(to, body) }
