package host

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// phones is a world of real users in shard 1, whose loads are counted.
type phones struct {
	*world
	shard *rig
	loads int
	last  actor.Core // the one that was loaded last
}

func newPhones(t *testing.T) *phones {
	w, kind := &phones{world: newWorld(t)}, user.Kind(user.DefaultSettings())
	w.load = func(id string, rows actor.Rows, attachments []actor.Attachment) (core actor.Core, err error) {
		w.loads++
		w.last, err = kind.Load(id, rows, attachments)
		return w.last, err
	}
	w.shard = w.shards[1]
	w.shard.cfg.Kinds[0].Detach = kind.Detach
	w.loadOffTheLoop()
	w.lead(1)
	return w
}

func (w *phones) do(id string, in actor.Input) {
	w.tell(id, in)
	w.settle()
}

// link links a further device of a user, who is registered first if necessary.
func (w *phones) link(id string) {
	w.do(id, &nodepb.Ask{User: id, Request: 99, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: id, Password: "x"}}})
	w.do(id, &nodepb.Ask{User: id, Request: 99, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: "x"}}})
}

// connect gives a new user a device with a live session.
func (w *phones) connect(id string, conn uint64) *nodepb.Origin {
	w.link(id)
	return w.attach(id, 1, conn)
}

func (w *phones) attach(id string, device uint32, conn uint64) *nodepb.Origin {
	w.do(id, &nodepb.Attach{Origin: &nodepb.Origin{User: id, Conn: conn, Device: device}})
	o := &nodepb.Origin{User: id, Conn: conn, Device: device, Session: 1<<32 | uint64(w.shard.sessions)}
	w.do(id, &nodepb.Pull{Origin: o, MaxEntries: 100, MaxBytes: 1 << 20})
	return o
}

// message sends a user its first message.
func (w *phones) message(id string) {
	from := &nodepb.Origin{User: "sender", Conn: 9, Device: 1, Session: 1}
	w.do(id, &nodepb.Send{Origin: from, To: id, Tag: 1, Number: 1, Id: make([]byte, 16), Kind: 1, Payload: []byte("x")})
}

func (w *phones) hibernate() {
	w.after(2 * time.Second)
	w.now += uint64(2 * time.Minute.Milliseconds())
	w.after(2 * time.Second)
	if w.shard.actors.active() != 0 {
		w.t.Fatal(w.shard.counts())
	}
	w.loads = 0
	w.trace.Reset()
}

func (w *phones) watch(id string) {
	w.do(id, &nodepb.Watch{Origin: &nodepb.Origin{Conn: 7, User: id}})
}

// The disconnect of a hibernated user reads nothing, and waits for other writes.
func TestDisconnectLoadsNobody(t *testing.T) {
	w := newPhones(t)
	bob := w.connect("bob", 20)
	w.message("bob")
	w.do("bob", &nodepb.Ack{Origin: bob, Seq: 1})
	w.watch("bob")
	w.hibernate()

	w.do("bob", &nodepb.Detach{Origin: bob, Acked: 1})
	w.do("nobody", &nodepb.Detach{Origin: &nodepb.Origin{User: "nobody", Conn: 21, Device: 1}})
	w.after(limits.RideDelay - time.Millisecond)
	w.expect("")
	w.after(time.Millisecond)
	w.expect(`
		-- shard 1: committed *storepb.Mutation_Row
		20 < *nodepb.Detached
		7 < presence of bob: online false
	`)
	if w.loads != 0 || w.shard.actors.records.Attachments != 0 {
		t.Errorf("%d loads, %s", w.loads, w.shard.counts())
	}
}

// A user stays online while another of its devices is connected.
func TestDisconnectOfOneOfTwoDevices(t *testing.T) {
	w := newPhones(t)
	w.link("bob")
	w.link("bob")
	phone, tablet := w.attach("bob", 1, 20), w.attach("bob", 2, 21)
	w.watch("bob")
	w.hibernate()

	w.do("bob", &nodepb.Detach{Origin: tablet})
	w.after(time.Second)
	w.expect("-- shard 1: committed *storepb.Mutation_Row")
	if w.loads != 0 {
		t.Errorf("%d loads", w.loads)
	}
	w.do("bob", &nodepb.Detach{Origin: phone})
	w.after(time.Second)
	w.expect("-- shard 1: committed *storepb.Mutation_Row\n7 < presence of bob: online false")
}

// A user that is loaded right after such a disconnect must see its last-seen time, and must not wait 200 ms for that.
func TestLoadWaitsForTheDisconnect(t *testing.T) {
	w := newPhones(t)
	bob := w.connect("bob", 20)
	w.hibernate()

	w.do("bob", &nodepb.Detach{Origin: bob})
	w.watch("bob")
	if w.loads != 1 {
		t.Fatalf("%d loads", w.loads)
	}
	out := w.last.Step(actor.Context{Now: w.now, Rows: w.shard.rowsOf("bob")}, &nodepb.Watch{Origin: bob})
	if seen := out.Effects[1].(actor.Ephemeral).Msg.(*nodepb.Presence); seen.GetOnline() || seen.GetLastSeen() != w.now {
		t.Errorf("%v at %d", seen, w.now)
	}
}

// Disconnects with an ack to apply need their users. They must not fill the Loader's queue, nor be overtaken.
func TestDisconnectsTakeTurnsAtTheLoader(t *testing.T) {
	w := newPhones(t)
	var sessions []*nodepb.Origin
	for i := range 3 * limits.DetachLoads {
		id := fmt.Sprintf("u%d.", i)
		sessions = append(sessions, w.connect(id, uint64(20+i)))
		w.message(id)
	}
	w.hibernate()

	for _, o := range sessions {
		w.tell(o.GetUser(), &nodepb.Detach{Origin: o, Acked: 1})
	}
	if len(w.loader.reads) != limits.DetachLoads {
		t.Errorf("%d reads wait", len(w.loader.reads))
	}

	last := sessions[len(sessions)-1].GetUser()
	w.watch(last)
	if trace := w.trace.String(); !strings.Contains(trace, last+": online false") || strings.Contains(trace, "online true") {
		t.Errorf("the watch has overtaken the disconnect:\n%s", trace)
	}
	w.after(time.Second)
	for _, o := range sessions {
		applied := strings.Contains(w.trace.String(), fmt.Sprintf("delete %s/[1]", o.GetUser()))
		confirmed := strings.Contains(w.trace.String(), fmt.Sprintf("%d < *nodepb.Detached", o.GetConn()))
		if !applied || !confirmed {
			t.Errorf("the ack of %s: applied %t, confirmed %t", o.GetUser(), applied, confirmed)
		}
	}
}

// A first page without entries needs no round of its own, unless the user has writes that are not durable.
func TestEmptyFirstPageNeedsNoRound(t *testing.T) {
	w := newPhones(t)
	w.connect("bob", 20)
	if want := "20 < attached, session 1.1, last 0\n20 < page after 0 up to 0: []\n"; !strings.HasSuffix(w.trace.String(), want) {
		t.Errorf("trace:\n%s", w.trace.String())
	}

	w.do("bob", &nodepb.Detach{Origin: &nodepb.Origin{User: "bob", Conn: 20, Device: 1}})
	w.do("bob", &nodepb.Attach{Origin: &nodepb.Origin{User: "bob", Conn: 21, Device: 1}})
	w.trace.Reset()
	w.tell("bob", &nodepb.Watch{Origin: &nodepb.Origin{Conn: 7, User: "bob"}})
	w.tell("bob", &nodepb.Pull{Origin: &nodepb.Origin{User: "bob", Conn: 21, Device: 1, Session: 1<<32 | 2}, MaxEntries: 100, MaxBytes: 1 << 20})
	w.expect("7 < presence of bob: online true")
}

// A gateway retries a Detach whose response is late, as happens when a million clients disconnect
// at once. Loading each user for the retry would delay the responses further.
func TestRepeatedDisconnectLoadsNobodyBeforeItsResponse(t *testing.T) {
	w := newPhones(t)
	bob := w.connect("bob", 20)
	w.message("bob")
	w.do("bob", &nodepb.Ack{Origin: bob, Seq: 1})
	w.hibernate()

	w.do("bob", &nodepb.Detach{Origin: bob, Acked: 1})
	w.do("bob", &nodepb.Detach{Origin: bob, Acked: 1, Again: true})
	w.after(time.Second)
	w.expect("-- shard 1: committed *storepb.Mutation_Row\n20 < *nodepb.Detached")
	if w.loads != 0 {
		t.Errorf("%d loads", w.loads)
	}

	w.do("bob", &nodepb.Detach{Origin: bob, Acked: 1, Again: true}) // the response was lost
	w.after(time.Second)
	if !strings.Contains(w.trace.String(), "20 < *nodepb.Detached") {
		t.Errorf("a later repetition got no response:\n%s", w.trace.String())
	}
}

// A user whose rows are only partly cached needs the Loader too. Users who stay connected must
// not wait behind all the disconnects.
func TestDisconnectsOfCachedUsersTakeTurnsToo(t *testing.T) {
	w := newPhones(t)
	var sessions []*nodepb.Origin
	for i := range 3 * limits.DetachLoads {
		id := fmt.Sprintf("u%d.", i)
		sessions = append(sessions, w.connect(id, uint64(20+i)))
		w.message(id)
	}
	w.hibernate()
	w.useCache(&w.shard.cfg, func([]byte, bool) bool { return false })

	for _, o := range sessions {
		w.tell(o.GetUser(), &nodepb.Detach{Origin: o, Acked: 1, Again: true})
	}
	if len(w.loader.reads) != limits.DetachLoads {
		t.Errorf("%d reads wait", len(w.loader.reads))
	}
	w.after(time.Second)
	if n := strings.Count(w.trace.String(), "< *nodepb.Detached"); n != len(sessions) {
		t.Errorf("%d of %d got a response", n, len(sessions))
	}
}

// A new leader's first scan for deadlines skips connected users, because the leader has already loaded them once. Later
// scans must load these users, because a deadline may by then be near enough to need a timer.
func TestFirstDeadlineScanSkipsConnectedUsers(t *testing.T) {
	w := newPhones(t)
	w.connect("bob", 20)
	w.link("offline")
	w.hibernate()
	loadsOfAScan := func() int {
		for w.loads = 0; w.shard.Sweep(100); {
			w.settle()
		}
		return w.loads
	}

	if loads := loadsOfAScan(); loads != 1 {
		t.Errorf("the first scan has loaded %d users, want only the one who is offline", loads)
	}
	w.now += uint64(w.shard.cfg.SweepEvery.Milliseconds())
	if loads := loadsOfAScan(); loads != 2 {
		t.Errorf("the second scan has loaded %d of 2 users", loads)
	}
}

// Between two long polls of a device, the user's actor buffers typing indicators and signals in memory. So the actor
// must not hibernate before the next poll is due.
func TestPollingUserStaysActiveUntilItsNextPoll(t *testing.T) {
	w := newPhones(t)
	w.link("bob")
	w.do("bob", &nodepb.Ask{User: "bob", Request: 99, Device: 1, Body: &nodepb.Ask_List{List: &nodepb.List{Ephemeral: true}}})
	if w.after(limits.PolledEphemeralFor - time.Second); w.shard.actors.find("bob") == nil {
		t.Error("the user has hibernated before the next poll was due")
	}
	if w.after(2 * time.Second); w.shard.actors.find("bob") != nil {
		t.Error("the user is still active")
	}
}
