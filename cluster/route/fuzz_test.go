package route

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// fakeNode is the environment of node 1's router, in incarnation 3. It leads the odd
// shards of four, and node 2 is its peer.
type fakeNode struct {
	now           time.Time
	sent          map[Kind][][]byte
	full          bool
	told          []nodepb.Input
	delivered     []proto.Message
	lost          []string
	unknown       []Conn
	leaderChanges int
	relayed       int
	paused        bool
	holds         bool // holds state from an incarnation that has ended
	unsure        func(user string) bool
	parted        []func(user string) bool
	evicted       []func(Conn) bool
}

func newFakeNode() (*fakeNode, *Router) {
	s := &fakeNode{now: time.Unix(1_750_000_000, 0), sent: map[Kind][][]byte{}}
	return s, New(Config{
		Prefix: NewIDPrefix(1, 3), Incarnation: 3, Shards: 4, ShardOf: func(user string) uint32 { return uint32(len(user)%4) + 1 },
		Now: func() time.Time { return s.now }, Transport: s, Members: s, Local: s, Receiver: fakeReceiver{s}, Sessions: s,
	})
}

func (s *fakeNode) NewMessage(k Kind, _ int) []byte { return []byte{byte(k)} }
func (s *fakeNode) Send(_ string, batch []byte) error {
	if s.full {
		return errors.New("full")
	}
	s.sent[Kind(batch[0])] = append(s.sent[Kind(batch[0])], batch[1:])
	return nil
}
func (s *fakeNode) SendUnreliable(to string, batch []byte) { _ = s.Send(to, batch) }
func (s *fakeNode) SendSoon(to string, batch []byte) error { return s.Send(to, batch) }

func (s *fakeNode) Number(node string) (uint16, bool) { return uint16(node[0] - '0'), node == "2" }
func (s *fakeNode) Node(number uint16) (string, bool) { return "2", number == 2 }
func (s *fakeNode) Others() []string                  { return []string{"2"} }

func (s *fakeNode) Leads(shard uint32) (uint64, bool) { return 5, shard%2 == 1 }
func (s *fakeNode) Tell(_ uint32, _ string, in nodepb.Input) error {
	if s.paused {
		return errors.New("busy")
	}
	s.told = append(s.told, in)
	return nil
}
func (s *fakeNode) Receive(*wirepb.RelayMessage) { s.relayed++ }
func (s *fakeNode) EvictStale(f func(Conn) bool) { s.evicted = append(s.evicted, f) }
func (s *fakeNode) Evicted() bool                { return !s.holds }

func (s *fakeNode) LeaderChanged(func(string) bool)                { s.leaderChanges++ }
func (s *fakeNode) Unsure(affected func(string) bool, _ time.Time) { s.unsure = affected }
func (s *fakeNode) Unreachable(affected func(string) bool)         { s.parted = append(s.parted, affected) }

type fakeReceiver struct{ *fakeNode }

func (g fakeReceiver) Deliver(_ Conn, m proto.Message) { g.delivered = append(g.delivered, m) }
func (g fakeReceiver) Lost(_ Conn, user string)        { g.lost = append(g.lost, user) }
func (g fakeReceiver) Unknown(c Conn)                  { g.unknown = append(g.unknown, c) }

// inputs returns one input of every kind.
func inputs(o *nodepb.Origin) []nodepb.Input {
	return []nodepb.Input{
		&nodepb.Send{Origin: o, Tag: 1, Id: make([]byte, 16), Payload: []byte("hi")}, &nodepb.Ack{Origin: o, Seq: 3}, &nodepb.Pull{Origin: o},
		&nodepb.Read{Origin: o}, &nodepb.Attach{Origin: o, Tag: 2, Resumes: 9}, &nodepb.Detach{Origin: o}, &nodepb.Typing{Origin: o, On: true},
		&nodepb.Signal{Origin: o, Bytes: []byte{1}}, &nodepb.Watch{Origin: o}, &nodepb.Unwatch{Origin: o}, &nodepb.DevicesSeen{Origin: o, Epoch: 2},
		&nodepb.Ask{Request: o.GetConn(), Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}}, &nodepb.Unpark{Origin: o},
	}
}

// messages returns one output of every kind.
func messages(conn Conn) []proto.Message {
	return []proto.Message{
		&nodepb.Sent{Tag: 1, Order: 2}, &nodepb.Push{Session: 1, Entry: &storepb.Entry{Seq: 4}}, &nodepb.Refused{Tag: 1}, &nodepb.Page{End: true},
		&nodepb.Attached{Session: 4}, &nodepb.Kick{Code: 4102}, &nodepb.Devices{Epoch: 3}, &nodepb.Presence{User: "bob"},
		&nodepb.Notice{On: true}, &nodepb.Ring{Bytes: []byte{1}}, &nodepb.Answer{Request: conn}, &nodepb.Woken{},
	}
}

// peerMessages returns batches of each kind, as the other node sends them.
func peerMessages() map[Kind][][]byte {
	s, x := newFakeNode()
	x.cfg.Prefix, x.cfg.Incarnation = NewIDPrefix(2, 7), 7
	x.self = 2
	x.directory.Seen(1, 3, s.now)
	conn := NewIDPrefix(1, 3).Connection(8)
	own := x.cfg.Prefix.Connection(9)
	for _, in := range inputs(&nodepb.Origin{Conn: own, User: "bob", Device: 1}) {
		w, _ := toRequest("bob", in)
		_ = x.enqueue(x.peer(1), KindRequests, requestsField, w)
	}
	for _, m := range messages(conn) {
		x.Deliver(1, conn, m)
	}
	x.Lost(1, conn, "bob")
	x.Unknown(1, conn)
	for k := range wirepb.Rejected_Kind_name {
		x.delivery.Body = &wirepb.Delivery_Rejected{Rejected: &wirepb.Rejected{Kind: wirepb.Rejected_Kind(k), Tag: 4, User: "bob", Leader: 2, Term: 9}}
		x.deliverTo(1, 1, conn, 5)
	}
	for _, l := range []*wirepb.RelayMessage{{Kind: wirepb.RelayMessage_STEP, Src: 1, Dst: 2, Number: 3, Step: &storepb.Step{To: "bob"}}, {Kind: 9}} {
		_ = x.enqueue(x.peer(1), KindRelay, relayField, l)
	}
	x.sendHeartbeat(KindHeartbeat)
	x.sendResync(x.peer(1))
	x.cfg.Members = oneName{s}
	x.Flush()
	return s.sent
}

// oneName gives every node the same id.
type oneName struct{ *fakeNode }

func (oneName) Node(uint16) (string, bool) { return "1", true }

// No input from a peer breaks the router, and whatever it decodes encodes to the
// same again.
func FuzzReceive(f *testing.F) {
	for k, list := range peerMessages() {
		for _, batch := range list {
			f.Add(uint8(k), batch)
			f.Add(uint8(k), append(batch, 0x9a, 0x06, 0x01, 0x00)) // a field of a newer node
		}
	}
	f.Fuzz(func(t *testing.T, kind uint8, batch []byte) {
		s, x := newFakeNode()
		x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{2, 5}, {4, 5}}}, s.now)
		x.Receive(Kind(kind%4), "2", batch)
		x.Undelivered(Kind(kind%4), "2", [][]byte{batch})
		x.Tick()
		x.Flush()
		for _, in := range s.told {
			w, ok := toRequest("bob", in)
			if !ok {
				t.Fatalf("%T was accepted but cannot be encoded", in)
			}
			b, err := appendMessage(nil, requestsField, w)
			if err != nil {
				t.Fatal(err)
			}
			var again wirepb.Requests
			if err := again.UnmarshalVT(b); err != nil || !proto.Equal(again.GetRequests()[0], w) {
				t.Errorf("%v encoded again is %v, %v", w, &again, err)
			}
		}
	})
}
