package session

import (
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/slab"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// hibernate leaves the session idle, and reports whether it was hibernated.
func (s *scene) hibernate() bool {
	for range idleSweeps + 1 {
		s.g.Sweep()
	}
	return s.g.table.hibernated.find(7) != 0
}

// A session wakes as it was hibernated, with its watches.
func TestHibernationKeepsTheSession(t *testing.T) {
	for _, user := range []string{"a", strings.Repeat("b", slab.InlineName), strings.Repeat("c", slab.InlineName+1), strings.Repeat("d", 64)} {
		for _, others := range [][]uint32{nil, {3}, {9, 8, 1 << 31}} {
			s := session{
				conn: 1<<40 | 7, enc: frames.EventStream, state: attached, stream: live, drained: true, user: user, device: 4,
				number: 1<<33 | 5, account: 1<<62 | 2, sends: 6, written: 1 << 50, cursor: 1<<50 - 1, after: 1<<63 | 1, others: others,
				generation: uint32(len(user) % 2 * 3), peer: peer{address: [16]byte{15: 1}, opened: 8, client: 2},
			}
			if len(others) > 1 {
				s.active = &activity{watched: map[string]watch{user: {ref: 3, allowed: true}, "erin": {queued: true}}}
			}
			p := newHibernatedSet()
			p.add(&s)
			got := p.take(p.find(s.conn))
			if !reflect.DeepEqual(got, &s) {
				t.Errorf("woke as %+v, want %+v", got, s)
			}
			if p.records.Len()+p.siblings.Len()+p.watches.Len()+p.names.Long.Len()+p.index.Len() != 0 {
				t.Errorf("something of %s stays", user)
			}
		}
	}
}

// A new field of session must be added to one of these lists, after deciding whether the
// record needs it.
func TestHibernationCoversEveryField(t *testing.T) {
	kept := []string{"conn", "enc", "user", "device", "generation", "number", "account", "sends", "written", "cursor", "after", "others", "secret", "peer"}
	same := []string{"state", "attachState", "stream", "leaving", "redirected", "drained", "throttled", "copiesFull", "outdated", "skipped", "out", "dirty", "retrying", "active", "reread", "closeNoted"}   // equal for all sessions that can hibernate
	past := []string{"bearer", "anonymous", "broken", "ref", "heartbeat", "waited", "backlog", "index", "touched", "changesSeen", "from", "reattaches", "retryHello", "helloAt", "hello", "check", "behind"} // unused after drained, or set on waking
	lost := []string{"skippedTotal"}                                                                                                                                                                         // not needed once the device has acked everything
	measuredAgain := []string{"pace", "ackedLately"}
	all := slices.Concat(kept, same, past, lost, measuredAgain)
	of := reflect.TypeFor[session]()
	for i := range of.NumField() {
		if name := of.Field(i).Name; !slices.Contains(all, name) {
			t.Errorf("does session.%s survive hibernation?", name)
		}
	}
	if n := reflect.TypeFor[hibernated]().Size(); n != 120 {
		t.Errorf("a record takes %d bytes", n)
	}
}

// A session with a send in flight or a blocked sequence stays awake. Hibernation
// keeps its send numbers and its device list.
func TestWhichSessionsHibernate(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	if s.hibernate() {
		t.Error("hibernated before hello")
	}
	s.write(`{"hello":{"token":"good"}}`)
	if s.hibernate() {
		t.Error("hibernated before welcome")
	}
	s.reply(&nodepb.Attached{Session: 5, Others: []uint32{2, 3}})
	if s.hibernate() {
		t.Error("hibernated with a page under way")
	}
	s.reply(&nodepb.Page{Session: 5, End: true})
	if !s.hibernate() {
		t.Error("awake with nothing to do")
	}
	s.trace = nil
	s.write(sendLine(1))
	s.expect("bob: send 1 after 0 id 1 others [2 3]")
	for range idleSweeps + 1 {
		s.g.table.sweep()
	}
	if s.g.table.hibernated.find(7) != 0 {
		t.Error("hibernated with a send open")
	}
	s.reply(&nodepb.Refused{Tag: s.tagOf(1), Fault: &nodepb.Fault{Code: "unavailable", Retryable: true}})
	if s.hibernate() {
		t.Error("hibernated with a refused send to come again")
	}
	s.write(sendLine(1))
	s.reply(&nodepb.Sent{Tag: s.tagOf(1), Order: 1, Time: 1})
	s.write(`{"watch":{"users":["bob"]}}`)
	if !s.hibernate() {
		t.Error("awake with an open chat")
	}
	s.trace = nil
	s.write(sendLine(2))
	s.expect("bob: send 3 after 0 id 2 others [2 3]")
}

// Whatever closes a session also closes a hibernated one.
func TestHibernatedSessionsClose(t *testing.T) {
	for end, c := range map[string]struct {
		do   func(s *scene)
		want []string
	}{
		"parted":  {func(s *scene) { s.g.Unreachable(func(u string) bool { return u == "alice" }); s.g.Flush() }, []string{"close 1013 this node is cut off from the majority; reconnect elsewhere"}},
		"kept":    {func(s *scene) { s.g.Unreachable(func(u string) bool { return u != "alice" }); s.g.Flush() }, nil},
		"kick":    {func(s *scene) { s.reply(&nodepb.Kick{Session: 5, Code: 4102, Reason: "elsewhere"}) }, []string{"close 4102 elsewhere", "alice: detach"}},
		"unknown": {func(s *scene) { s.g.Unknown(7) }, nil},
		"closed":  {func(s *scene) { s.g.Closed(7) }, []string{"alice: detach"}},
	} {
		s := newScene(t, nil)
		s.attach()
		if !s.hibernate() {
			t.Fatal("awake")
		}
		s.trace = nil
		c.do(s)
		if !slices.Equal(s.trace, c.want) {
			t.Errorf("%s: %q, want %q", end, s.trace, c.want)
		}
	}
}

// silent is a no-op environment for a gateway.
type silent struct{}

func (silent) Send(uint64, []byte)                             {}
func (silent) Pending(uint64) int                              { return 0 }
func (silent) Read(uint64, Reading)                            {}
func (silent) Admit(uint64, time.Duration, time.Time, Arrival) {}
func (silent) Close(uint64, uint16, string)                    {}
func (silent) Tell(string, nodepb.Input) error                 { return nil }
func (silent) Identify(token string) (Identity, error)         { return Identity{User: token, Device: 1}, nil }

// attachMany returns a Gateway with that many hibernated sessions, each of a different user.
func attachMany(t testing.TB, sessions int) *Gateway {
	g, err := New(DefaultConfig().Named("n1"), silent{}, silent{}, silent{}, time.Now, slog.New(slog.DiscardHandler), NewMetrics(nil))
	if err != nil {
		t.Fatal(err)
	}
	for i := range sessions {
		conn := uint64(i + 1)
		g.Opened(conn, netip.Addr{}, frames.JSON, "")
		g.Message(conn, frames.JSON, fmt.Appendf(nil, `{"hello":{"token":"+49151%08d"}}`, i))
		g.Deliver(conn, &nodepb.Attached{Session: conn})
		g.Deliver(conn, &nodepb.Page{Session: conn, End: true})
		g.Flush()
	}
	for range idleSweeps + 1 {
		g.Sweep()
	}
	for len(g.table.awake) > 0 {
		g.Sweep()
		for g.Due() {
			g.Flush()
		}
	}
	g.Sweep()
	return g
}

// An idle session takes about 135 bytes, and the garbage collector scans none of those bytes.
func TestHibernatedMemory(t *testing.T) {
	const sessions = 50_000
	attachMany(t, 1) // what is made once
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	g := attachMany(t, sessions)
	if n := g.table.hibernated.records.Len(); n != sessions {
		t.Fatalf("%d of %d are hibernated", n, sessions)
	}
	// The connect limiter forgets a device within a minute.
	g.handshake.limiter.young, g.handshake.limiter.old = nil, nil
	runtime.GC()
	runtime.ReadMemStats(&after)
	bytes := float64(after.HeapAlloc-before.HeapAlloc) / sessions
	objects := float64(after.HeapObjects-before.HeapObjects) / sessions
	if bytes > 140 || objects > 0.05 {
		t.Errorf("%.0f bytes and %.3f objects for each session", bytes, objects)
	}
	if own := float64(g.table.hibernated.bytes()) / sessions; own > 132 {
		t.Errorf("%.0f bytes in the slabs for each session", own)
	}
	runtime.KeepAlive(g)
}

// The table does not shrink while many sessions are awake, and loses none when it does.
func TestTableShrinks(t *testing.T) {
	const sessions = 5000
	g := attachMany(t, sessions)
	if cap(g.table.awake) > shrinkMin || cap(g.deadlines.open) > shrinkMin || g.table.peak > shrinkMin {
		t.Errorf("capacity %d, %d deadlines, %d in the map, after %d were awake", cap(g.table.awake), cap(g.deadlines.open), g.table.peak, sessions)
	}
	for i := range uint64(sessions) {
		g.table.find(i + 1)
	}
	g.table.shrink()
	if g.table.peak != sessions {
		t.Errorf("the capacity for %d was released while %d are awake", sessions, g.table.peak)
	}
	for i := len(g.table.awake) - 1; i >= 10; i-- {
		s := g.table.awake[i]
		g.table.remove(s)
		g.table.hibernated.add(s)
	}
	g.table.shrink()
	for i := range uint64(sessions) {
		if s := g.table.find(i + 1); s == nil || g.table.awake[s.index] != s || g.table.byConn[s.conn] != s {
			t.Fatalf("session %d is lost", i+1)
		}
	}
}

// One round hibernates only a few sessions, and one sweep enough to keep up.
func TestHibernationIsPaced(t *testing.T) {
	const sessions = 100_000
	g := hibernateMany(t, sessions)
	for i := range uint64(sessions) {
		g.table.find(i + 1)
	}
	g.Flush() // the round in which they woke
	g.table.sweeps += idleSweeps
	for hibernated, before := 0, 0; hibernated < sessions; before = hibernated {
		for g.Sweep(); ; g.Flush() {
			now := g.table.hibernated.records.Len()
			if now-hibernated > scanStep {
				t.Fatalf("%d were hibernated in one round", now-hibernated)
			}
			hibernated = now
			if !g.Due() {
				break
			}
		}
		if want := max(2048, (sessions-before)/32); hibernated < min(before+want, sessions) {
			t.Fatalf("%d were hibernated with one sweep of %d, want %d", hibernated-before, sessions-before, want)
		}
	}
}

// A round also stops when its time is used up.
func TestHibernationIsBoundedByTime(t *testing.T) {
	const sessions = 1000
	g := attachMany(t, sessions)
	for i := range uint64(sessions) {
		g.table.find(i + 1)
	}
	g.Flush() // the round in which they woke
	g.table.sweeps += idleSweeps
	now := time.Now()
	g.now = func() time.Time { now = now.Add(scanTime / 4); return now }
	g.Sweep()
	for rounds := 0; g.Due(); rounds++ {
		before := g.table.hibernated.records.Len()
		g.Flush()
		if n := g.table.hibernated.records.Len() - before; n > 4*clockEvery || rounds > sessions {
			t.Fatalf("%d were hibernated in round %d, in which there was time for %d", n, rounds, 4*clockEvery)
		}
	}
	if n := g.table.hibernated.records.Len(); n != sessions {
		t.Errorf("%d of %d are hibernated", n, sessions)
	}
}

// During a reconnect storm with long rounds, awake sessions do not pile up.
func TestHibernationKeepsUpWithAStorm(t *testing.T) {
	const sessions, inRound, rounds = 100_000, 250, 10 // rounds to a sweep
	g := hibernateMany(t, sessions)
	for i := uint64(1); i <= sessions; i++ {
		if g.table.find(i); i%inRound == 0 {
			g.Flush()
		}
		if i%(rounds*inRound) == 0 {
			g.Sweep()
		}
	}
	if recent := idleSweeps * rounds * inRound; len(g.table.awake) > 2*recent {
		t.Errorf("%d are awake, of which %d connected recently", len(g.table.awake), recent)
	}
}

// One iteration wakes a session and hibernates it again.
func BenchmarkHibernate(b *testing.B) {
	g := attachMany(b, 100_000)
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		s := g.table.find(uint64(i*7919%100_000) + 1)
		g.table.remove(s)
		g.table.hibernated.add(s)
	}
}
