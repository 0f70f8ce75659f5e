package route

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// Every kind of input and output arrives at the other node unchanged.
func TestEverythingCrosses(t *testing.T) {
	s, x := newFakeNode()
	sent := peerMessages()
	for _, batch := range sent[KindRequests] {
		x.Receive(KindRequests, "2", batch)
	}
	want := inputs(&nodepb.Origin{Conn: NewIDPrefix(2, 7).Connection(9), User: "bob", Device: 1})
	// bob is in shard 4, which is not led here, so every input that expects a response is returned.
	if len(s.told) != 0 {
		t.Fatalf("told %v", s.told)
	}
	x.cfg.ShardOf = func(string) uint32 { return 1 }
	for _, batch := range sent[KindRequests] {
		x.Receive(KindRequests, "2", batch)
	}
	if len(s.told) != len(want) {
		t.Fatalf("told %d of %d", len(s.told), len(want))
	}
	for i, in := range s.told {
		if !proto.Equal(in.(proto.Message), want[i].(proto.Message)) {
			t.Errorf("told %v, want %v", in, want[i])
		}
	}
	s.delivered, s.leaderChanges = nil, 0
	x.Receive(KindHeartbeat, "2", sent[KindHeartbeat][0])
	if to, _, ok := x.directory.Leader(3, s.now); !ok || to != 2 {
		t.Error("a heartbeat was not understood")
	}
	for _, batch := range sent[KindDeliveries] {
		x.Receive(KindDeliveries, "2", batch)
	}
	for i, m := range messages(NewIDPrefix(1, 3).Connection(8)) {
		if !proto.Equal(s.delivered[i], m) {
			t.Errorf("given %v, want %v", s.delivered[i], m)
		}
	}
	if len(s.lost) != 2 || len(s.unknown) != 1 || s.leaderChanges == 0 { // one of them not taken
		t.Errorf("lost %v, cut %v, leaderChanges %d", s.lost, s.unknown, s.leaderChanges)
	}
	for _, batch := range sent[KindRelay] {
		x.Receive(KindRelay, "2", batch)
	}
	if s.relayed != 2 {
		t.Errorf("%d letters", s.relayed)
	}
}

// Batches for another incarnation, or from an earlier one, are dropped.
func TestIncarnations(t *testing.T) {
	sent := peerMessages()
	for _, c := range []struct {
		name string
		do   func(x *Router)
	}{
		{"the sender's has ended", func(x *Router) { x.directory.Seen(2, 8, x.cfg.Now()) }},
		{"this node's has ended", func(x *Router) { x.cfg.Incarnation, x.cfg.Prefix = 4, NewIDPrefix(1, 4) }},
		{"a non-member", func(x *Router) { x.cfg.Members = noMembers{x.cfg.Members} }},
	} {
		s, x := newFakeNode()
		c.do(x)
		for _, batch := range sent[KindDeliveries] {
			x.Receive(KindDeliveries, "2", batch)
		}
		if len(s.delivered)+len(s.lost)+len(s.unknown) > 0 {
			t.Errorf("%s: given %v, lost %v, cut %v", c.name, s.delivered, s.lost, s.unknown)
		}
	}
}

type noMembers struct{ Members }

func (noMembers) Number(string) (uint16, bool) { return 0, false }

// Deliveries from a deposed leader are dropped, except responses to requests that
// only it received.
func TestDeposed(t *testing.T) {
	s, x := newFakeNode()
	x.directory.Confirm(1, 1, 6, s.now)
	for _, batch := range peerMessages()[KindDeliveries] {
		x.Receive(KindDeliveries, "2", batch)
	}
	for _, m := range s.delivered {
		switch m := m.(type) {
		case *nodepb.Sent, *nodepb.Refused, *nodepb.Answer:
		case *nodepb.Hurry: // the session attaches to the new leader at once, in place of a dropped push
		case *nodepb.Attached:
			if m.GetError() == nil {
				t.Errorf("given %v", m)
			}
		default:
			t.Errorf("given %T", m)
		}
	}
	if len(s.delivered) < 3 || len(s.unknown) != 1 {
		t.Errorf("given %d, cut %v", len(s.delivered), s.unknown)
	}
}

// A detach that the link refuses is sent when the link accepts it.
func TestDetachesAreRetried(t *testing.T) {
	s, x := newFakeNode()
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
	s.full = true
	for _, in := range inputs(&nodepb.Origin{Conn: NewIDPrefix(1, 3).Connection(9), User: "bob"}) {
		if err := x.Tell("bob", in); err != nil {
			t.Fatal(err)
		}
	}
	x.Flush()
	if len(s.delivered) != 3 || len(s.lost) != 5 { // a send, an attachment, a request; ack, pull, read, watch, devices
		t.Errorf("given %v, lost %v", s.delivered, s.lost)
	}
	x.Flush()
	s.full = false
	x.Flush()
	x.Flush()
	var m wirepb.Requests
	if len(s.sent[KindRequests]) != 1 || m.UnmarshalVT(s.sent[KindRequests][0]) != nil || len(m.GetRequests()) != 3 || m.GetIncarnation() != 3 {
		t.Errorf("sent %v, %v", s.sent[KindRequests], &m)
	}
}

// A hint takes effect before the next request.
func TestHint(t *testing.T) {
	s, x := newFakeNode()
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
	no := &wirepb.Delivery{Conn: NewIDPrefix(1, 3).Connection(9), Shard: 4, Term: 5, Body: &wirepb.Delivery_Rejected{
		Rejected: &wirepb.Rejected{Kind: wirepb.Rejected_SEND, Tag: 1, Leader: 3, Term: 6},
	}}
	x.receiveDelivery(2, no)
	if to, term, ok := x.Leader(4); !ok || to != 3 || term != 6 || s.leaderChanges != 1 || len(s.delivered) != 1 {
		t.Errorf("node %d in term %d, %v; leaderChanges %d, given %v", to, term, ok, s.leaderChanges, s.delivered)
	}
	x.receiveDelivery(3, &wirepb.Delivery{Conn: no.GetConn(), Shard: 4, Term: 6, Body: &wirepb.Delivery_Rejected{Rejected: &wirepb.Rejected{Busy: true}}})
	if to, _, ok := x.Leader(4); !ok || to != 3 {
		t.Error("a busy leader is no longer treated as the leader")
	}
	s.now = s.now.Add(SuspectAfter)
	if err := x.Tell("bob", &nodepb.Ack{}); err == nil {
		t.Error("sent to an unconfirmed leader")
	}
	// A detach is sent anyway: if that node is still the leader, it would otherwise never learn of
	// it.
	if err := x.Tell("bob", &nodepb.Detach{Origin: &nodepb.Origin{Conn: no.GetConn()}}); err != nil {
		t.Error(err)
	}
	x.directory.Resign(4, 3, 6)
	if err := x.Tell("bob", &nodepb.Detach{Origin: &nodepb.Origin{Conn: no.GetConn()}}); err == nil {
		t.Error("not sent")
	}
}

// A connection is suspect while its node is, unless that is this node.
func TestSilent(t *testing.T) {
	s, x := newFakeNode()
	here, there := NewIDPrefix(1, 3).Connection(9), NewIDPrefix(2, 7).Connection(9)
	silent := func(want bool) {
		t.Helper()
		if x.Suspect(here) || x.Suspect(there) != want {
			t.Errorf("silent are %v here and %v there", x.Suspect(here), x.Suspect(there))
		}
	}
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1}, s.now)
	silent(false)
	s.now = s.now.Add(SuspectAfter)
	silent(true)
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 2}, s.now)
	silent(false)
}

// If a session has missed its own shard's new term, its sends are copied to the
// sender's actor, whichever devices the session knows.
func TestSendsOfAnEarlierTerm(t *testing.T) {
	s, from := newFakeNode()
	from.directory.Confirm(1, 1, 4, s.now) // alice's shard, and bob's
	from.directory.Confirm(4, 2, 5, s.now)
	send := &nodepb.Send{Origin: &nodepb.Origin{Conn: NewIDPrefix(1, 3).Connection(9), User: "alice@x.", Device: 1}, To: "bob"}
	if err := from.Tell("bob", send); err != nil {
		t.Fatal(err)
	}
	if send.GetTerm() != 4 {
		t.Errorf("stamped with term %d", send.GetTerm())
	}
	for term, want := range map[uint64]bool{3: false, 4: false, 5: true} {
		s, x := newFakeNode()
		x.cfg.ShardOf = func(user string) uint32 { return map[string]uint32{"bob": 1, "alice@x.": 4}[user] }
		x.directory.Confirm(4, 3, term, s.now)
		in := proto.CloneOf(send)
		x.receiveRequest(2, 1, "bob", in, in.GetOrigin().GetConn())
		if len(s.told) != 1 || in.GetCopy() != want {
			t.Errorf("term %d is known, 4 was stamped: told %v, want copy %v", term, s.told, want)
		}
	}
}

// The cost of a request and a delivery between nodes. The local path is measured in
// actors/host and transport/session.
func BenchmarkRouter(b *testing.B) {
	run := func(name string, do func(x *Router)) {
		b.Run(name, func(b *testing.B) {
			s, x := newFakeNode()
			x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				do(x)
				if i%128 == 0 {
					x.Flush()
					clear(s.sent)
					s.told, s.delivered = s.told[:0], s.delivered[:0]
				}
			}
		})
	}
	send := &nodepb.Send{Origin: &nodepb.Origin{Conn: NewIDPrefix(1, 3).Connection(9), User: "alice", Device: 1}, To: "bob", Id: make([]byte, 16), Payload: make([]byte, 100)}
	sent, far, near := &nodepb.Sent{Tag: 1, Order: 2, Time: 3 << 40}, NewIDPrefix(2, 7).Connection(9), NewIDPrefix(1, 3).Connection(9)
	run("request/here", func(x *Router) { _ = x.Tell("alice@x.", send) })
	run("request/there", func(x *Router) { _ = x.Tell("bob", send) })
	run("delivery/here", func(x *Router) { x.Deliver(1, near, sent) })
	run("delivery/there", func(x *Router) { x.Deliver(1, far, sent) })
}

// Requests to an exited node may have been applied. Sends and REST requests have an
// unknown outcome, detaches are repeated, and the rest attaches again.
func TestUndelivered(t *testing.T) {
	s, x := newFakeNode()
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
	for _, in := range inputs(&nodepb.Origin{Conn: NewIDPrefix(1, 3).Connection(9), User: "bob"}) {
		if err := x.Tell("bob", in); err != nil {
			t.Fatal(err)
		}
	}
	x.Flush()
	x.Undelivered(KindRequests, "2", s.sent[KindRequests])
	if len(s.unknown) != 2 || len(s.lost) != 6 || len(s.delivered) != 0 || len(x.decodeOwn(x.peer(2).detaches[0])) != 3 {
		t.Errorf("unknown %v, lost %v, delivered %v, detaches %v", s.unknown, s.lost, s.delivered, x.peer(2).detaches)
	}
}

// A new term is announced in its first round, not with the next periodic heartbeat.
func TestNewLeadershipIsAnnouncedAtOnce(t *testing.T) {
	s, x := newFakeNode()
	x.Tick()
	x.Flush()
	s.sent = map[Kind][][]byte{}
	x.BecameLeader(2) // not led here: the host has failed meanwhile
	x.Flush()
	if len(s.sent[KindHeartbeat]) != 0 {
		t.Error("sent a heartbeat without news")
	}
	x.BecameLeader(3)
	if !x.Pending() {
		t.Error("the heartbeat is not sent at once")
	}
	x.Flush()
	x.Flush()
	var m wirepb.Heartbeat
	if len(s.sent[KindHeartbeat]) != 1 || m.UnmarshalVT(s.sent[KindHeartbeat][0]) != nil || len(m.GetShards()) != 2 {
		t.Errorf("sent %v", s.sent[KindHeartbeat])
	}
}

// A heartbeat that is nearly due goes out with other messages instead.
func TestHeartbeatsPiggyback(t *testing.T) {
	s, x := newFakeNode()
	heartbeats := func(do func()) int {
		clear(s.sent)
		do()
		x.Flush()
		return len(s.sent[KindHeartbeatIdle])
	}
	if n := heartbeats(x.Tick); n != 1 {
		t.Fatalf("%d heartbeats at first", n)
	}
	s.now = s.now.Add(HeartbeatEvery / 2)
	if n := heartbeats(x.Piggyback); n != 0 {
		t.Errorf("%d go along so soon", n)
	}
	s.now = s.now.Add(HeartbeatEvery / 6)
	if n := heartbeats(x.Piggyback); n != 1 {
		t.Errorf("%d go along", n)
	}
	s.now = s.now.Add(HeartbeatEvery - time.Millisecond)
	if n := heartbeats(x.Tick); n != 0 {
		t.Errorf("%d by themselves, before they are due again", n)
	}
}

// When a node exits, its open requests become unsure and its shards leaderless at
// once. Other shards are unaffected.
func TestPeerExited(t *testing.T) {
	s, x := newFakeNode()
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{2, 5}, {4, 5}}}, s.now)
	x.Tick()
	if x.Leaderless() != 0 {
		t.Fatal("every shard is led")
	}
	x.PeerExited("3")
	if x.Leaderless() != 0 || s.unsure != nil {
		t.Error("an unknown node led a shard")
	}
	x.PeerExited("2")
	if x.Leaderless() != 2 || s.unsure == nil || !s.unsure("bob") || s.unsure("four") {
		t.Error("node 2 has exited, but is still waited for")
	}
	if err := x.Tell("bob", &nodepb.Send{Origin: &nodepb.Origin{}}); err == nil {
		t.Error("accepted a request without a leader")
	}
	// The exit report may be wrong, and the detach would not be sent again later.
	if err := x.Tell("bob", &nodepb.Detach{Origin: &nodepb.Origin{}}); err != nil {
		t.Error("the end of an attachment is lost:", err)
	}
	if x.Flush(); len(s.sent[KindRequests]) != 1 {
		t.Errorf("sent %v", s.sent[KindRequests])
	}
	x.directory.Confirm(2, 3, 6, s.now)
	x.directory.Confirm(4, 3, 6, s.now)
	if x.Leaderless() != 0 {
		t.Error("every shard is led again")
	}
}

// Ids repeat every 64 incarnations. Output for the old one never reaches the new
// one, which is refused until the old one is evicted.
func TestAmbiguousIncarnations(t *testing.T) {
	for _, after := range []uint64{1, Incarnations - 1, Incarnations, Incarnations + 1, 3 * Incarnations} {
		s, x := newFakeNode()
		x.cfg.ShardOf = func(string) uint32 { return 1 }
		was, is := NewIDPrefix(2, 7).Connection(9), NewIDPrefix(2, 7+after).Connection(9)
		receive := func(incarnation uint64, conn Conn) int {
			batch := appendNumber(nil, incarnationField, incarnation)
			batch, err := appendMessage(batch, requestsField, &wirepb.Request{User: "bob", Body: &wirepb.Request_Send{
				Send: &nodepb.Send{Origin: &nodepb.Origin{Conn: conn, User: "alice"}, Tag: 1},
			}})
			if err != nil {
				t.Fatal(err)
			}
			before := len(s.told)
			x.Receive(KindRequests, "2", batch)
			return len(s.told) - before
		}
		deliver := func(conn Conn) int {
			x.Flush()
			clear(s.sent)
			x.Deliver(1, conn, &nodepb.Sent{Tag: 1})
			x.Flush()
			return len(s.sent[KindDeliveries])
		}
		if receive(7, was) != 1 || deliver(was) != 1 {
			t.Fatal("the first incarnation is ignored")
		}
		s.holds = true
		alike := after%Incarnations == 0
		if n := receive(7+after, is); (n == 0) != alike {
			t.Errorf("incarnation %d: %d requests are accepted before the first is evicted", 7+after, n)
		}
		if !x.stale(was) || x.stale(is) != alike {
			t.Errorf("incarnation %d: ended %v, %v", 7+after, x.stale(was), x.stale(is))
		}
		if deliver(was) != 0 {
			t.Errorf("incarnation %d is given what is for incarnation 7", 7+after)
		}
		s.holds = false
		x.Tick()
		if receive(7+after, is) != 1 || deliver(is) != 1 || x.stale(is) {
			t.Errorf("incarnation %d is ignored", 7+after)
		}
	}
}

// A Resync counts even if the link was down for so long that its sender is suspect.
func TestResyncFromSuspectLeader(t *testing.T) {
	for name, later := range map[string]time.Duration{"confirmed": 0, "suspect": SuspectAfter} {
		t.Run(name, func(t *testing.T) {
			s, x := newFakeNode()
			x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
			x.reportLeaderChanges()
			s.leaderChanges, s.now = 0, s.now.Add(later)
			x.resync(2)
			x.reportLeaderChanges()
			if s.leaderChanges == 0 {
				t.Error("no session was notified")
			}
		})
	}
}

// run ticks the router for the given time.
func (s *fakeNode) run(x *Router, during time.Duration) {
	for end := s.now.Add(during); s.now.Before(end); {
		s.now = s.now.Add(100 * time.Millisecond)
		x.Tick()
		x.Flush()
	}
}

// The connections of a long-silent node are evicted. If it returns, its sessions
// must attach again.
func TestSilentNodesExpire(t *testing.T) {
	s, x := newFakeNode()
	here, there := NewIDPrefix(1, 3).Connection(9), NewIDPrefix(2, 7).Connection(9)
	heartbeat := func(beat uint64) {
		b := appendNumber(nil, incarnationField, 7)
		b = appendNumber(b, 2, beat)
		x.Receive(KindHeartbeat, "2", b)
	}
	heartbeat(1)
	s.run(x, ExpireAfter-time.Second)
	if len(s.evicted) != 0 || x.stale(there) {
		t.Fatalf("expired too early: %d times", len(s.evicted))
	}
	s.run(x, 2*time.Second)
	if len(s.evicted) != 1 || !s.evicted[0](there) || s.evicted[0](here) {
		t.Fatalf("disowned %d times; there %v, here %v", len(s.evicted), x.stale(there), x.stale(here))
	}
	s.run(x, ExpireAfter)
	if len(s.evicted) != 1 {
		t.Errorf("disowned %d times", len(s.evicted))
	}
	clear(s.sent)
	heartbeat(2)
	x.Flush()
	var m wirepb.Deliveries
	if x.stale(there) || len(s.sent[KindDeliveries]) != 1 || m.UnmarshalVT(s.sent[KindDeliveries][0]) != nil || m.GetDeliveries()[0].GetResync() == nil {
		t.Errorf("after it returns: stale %v, and it is sent %v", x.stale(there), &m)
	}
	s.run(x, ExpireAfter+time.Second)
	if len(s.evicted) != 2 {
		t.Error("not expired once more")
	}
}

// This node's own pause expires no peer. After a long one it closes its sessions
// before it handles queued input.
func TestPause(t *testing.T) {
	for name, c := range map[string]struct {
		gap time.Duration
		say func(x *Router)
		end bool
	}{
		"for a moment":        {SuspectAfter, (*Router).Tick, false},
		"for long, ticks":     {ExpireAfter * 2, (*Router).Tick, true},
		"for long, hears":     {UnreachableAfter, func(x *Router) { x.Receive(KindHeartbeat, "2", nil) }, true},
		"for long, is asked":  {UnreachableAfter, func(x *Router) { _ = x.Tell("bob", &nodepb.Ack{}) }, true},
		"for almost as long":  {UnreachableAfter - 1, (*Router).Tick, false},
		"not at all, is late": {100 * time.Millisecond, (*Router).Tick, false},
	} {
		t.Run(name, func(t *testing.T) {
			s, x := newFakeNode()
			x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
			s.run(x, time.Second)
			s.now = s.now.Add(c.gap)
			c.say(x)
			ended := len(s.parted) > 0 && s.parted[0]("bob") && s.parted[0]("alice@x.")
			if ended != c.end || len(s.evicted) != 0 {
				t.Errorf("sessions ended %v, want %v; disowned %d times", ended, c.end, len(s.evicted))
			}
			s.run(x, ExpireAfter-time.Second)
			if c.gap >= SuspectAfter && len(s.evicted) != 0 {
				t.Error("a peer expired during this node's own pause")
			}
		})
	}
}

// A node that is behind gets at most one Resync a second.
func TestResyncIsRateLimited(t *testing.T) {
	s, x := newFakeNode()
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1}, s.now)
	said := 0
	for range 30 { // three seconds
		x.peer(2).needsResync = true
		clear(s.sent)
		x.Flush()
		said += len(s.sent[KindDeliveries])
		s.now = s.now.Add(resyncEvery / 10)
	}
	if said != 3 || !x.peer(2).needsResync {
		t.Errorf("sent %d times, needs resync: %v", said, x.peer(2).needsResync)
	}
}

// The compiler does not notice an input in the schema that the codec lacks.
func TestEveryInputHasACodec(t *testing.T) {
	bodies := (&wirepb.Request{}).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range bodies.Len() {
		req := &wirepb.Request{User: "bob"}
		req.ProtoReflect().Mutable(bodies.Get(i))
		if again, ok := toRequest("bob", fromRequest(req)); !ok || !proto.Equal(again, req) {
			t.Errorf("%s comes back as %v", bodies.Get(i).Name(), again)
		}
	}
}

// A request waits for a new leader only on a node that hears a majority of the data nodes.
func TestMinorityExpectsNoLeader(t *testing.T) {
	for _, c := range []struct {
		silent  time.Duration
		gateway uint16
		want    error
	}{
		{0, 0, fault.ErrLeaderChanged},
		{SuspectAfter, 0, ErrNoLeader},
		{SuspectAfter, 2, fault.ErrLeaderChanged},
		{0, 1, fault.ErrLeaderChanged},
		{SuspectAfter, 1, ErrNoLeader},
	} {
		s, x := newFakeNode()
		x.cfg.Relayed = func(number uint16) bool { return number == c.gateway }
		x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1}, s.now.Add(-c.silent))
		x.directory.Confirm(4, 1, 5, s.now)
		x.Left(4)
		if err := x.Tell("bob", &nodepb.Send{}); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// A slow handover is no outage, unless this node is in a minority or the successor never comes.
func TestRequestsWaitForAHandOver(t *testing.T) {
	for _, c := range []struct {
		since, silent time.Duration
		want          error
	}{{SuspectAfter, 0, fault.ErrLeaderChanged}, {SuspectAfter, SuspectAfter, ErrNoLeader}, {HandOverWithin, 0, ErrNoLeader}} {
		s, x := newFakeNode()
		x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1}, s.now.Add(-c.silent))
		x.directory.Confirm(4, 1, 5, s.now.Add(-c.since))
		x.Left(4)
		if err := x.Tell("bob", &nodepb.Send{}); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
