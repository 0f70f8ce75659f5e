package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// driver runs bob's actor one input at a time.
type driver struct {
	rows  actor.Rows
	t     *testing.T
	state *State
	given uint64 // sessions
}

func newDriver(t *testing.T) *driver {
	w := populatedWorld(t)
	d := &driver{t: t, state: w.state("bob"), rows: w.rowsOf("bob"), given: 9 << 32}
	d.state.devices.list[0].att = actor.Attachment{}
	return d
}

// ask runs one input, and returns the messages for each connection and the presence changes.
func (d *driver) ask(in actor.Input) (replies map[uint64]any, presence []bool) {
	replies = map[uint64]any{}
	d.given++
	for _, e := range d.state.Step(actor.Context{Now: 1_750_000_000_000, Session: d.given}, in).Effects {
		switch e := e.(type) {
		case actor.ToConn:
			replies[e.Conn] = e.Msg
		case actor.PresenceChanged:
			presence = append(presence, e.Online)
		case actor.ReadRows:
			replies[e.Conn] = e
		}
	}
	d.state.Check()
	return replies, presence
}

func (d *driver) origin(conn, session uint64) *nodepb.Origin {
	return &nodepb.Origin{Conn: conn, User: "bob", Device: 1, Session: session}
}

func (d *driver) attach(conn uint64) (session uint64, replies map[uint64]any, presence []bool) {
	replies, presence = d.ask(&nodepb.Attach{Origin: d.origin(conn, 0), Tag: 1})
	a, ok := replies[conn].(*nodepb.Attached)
	if !ok || a.GetError() != nil {
		d.t.Fatalf("attach of %d: %v", conn, replies)
	}
	return a.GetSession(), replies, presence
}

func (d *driver) pull(conn, session uint64) (replies map[uint64]any, presence []bool) {
	return d.ask(&nodepb.Pull{Origin: d.origin(conn, session), MaxEntries: 9, MaxBytes: 1 << 20})
}

func kicked(replies map[uint64]any, conn uint64) uint32 {
	k, _ := replies[conn].(*nodepb.Kick)
	return k.GetCode()
}

// An attach is delayed in transit. Meanwhile the device abandons that connection and connects
// elsewhere. The late attach then arrives, followed by its detach, and the live session is
// unaffected.
func TestLateAttachKeepsLiveSession(t *testing.T) {
	d := newDriver(t)
	live, _, presence := d.attach(5)
	if len(presence) != 1 || !presence[0] {
		t.Errorf("presence %v", presence)
	}
	d.pull(5, live)
	late, replies, presence := d.attach(6)
	if late <= live || len(replies) != 1 || len(presence) != 0 {
		t.Errorf("session %d after %d, told %v, presence %v", late, live, replies, presence)
	}
	if replies, _ = d.pull(5, live); replies[5] == nil {
		t.Error("the live session gets no response")
	}
	if replies, presence = d.ask(&nodepb.Detach{Origin: d.origin(6, 0)}); len(replies)+len(presence) != 0 {
		t.Errorf("told %v, presence %v", replies, presence)
	}
	if a := d.state.Attachments(); len(a) != 1 || a[0].Conn != 5 || !a[0].Live {
		t.Errorf("attached: %+v", a)
	}
	if replies, _ = d.pull(6, late); len(replies) != 0 {
		t.Errorf("a closed session can pull: %v", replies)
	}
	if _, presence = d.ask(&nodepb.Detach{Origin: d.origin(5, 0)}); len(presence) != 1 || presence[0] {
		t.Errorf("presence %v", presence)
	}
}

// A session displaces the previous one at its first pull, and only once. The device has one
// session, and later inputs from the old one are ignored.
func TestFirstPullDisplaces(t *testing.T) {
	d := newDriver(t)
	before, _, _ := d.attach(5)
	d.pull(5, before)
	next, _, _ := d.attach(6)
	replies, _ := d.pull(6, next)
	if kicked(replies, 5) != closeReplaced || replies[6] == nil {
		t.Errorf("told %v", replies)
	}
	if replies, _ = d.pull(5, before); len(replies) != 0 {
		t.Errorf("the displaced session can pull: %v", replies)
	}
	if replies, presence := d.ask(&nodepb.Detach{Origin: d.origin(5, 0)}); len(replies)+len(presence) != 0 {
		t.Errorf("told %v, presence %v", replies, presence)
	}
	if replies, _ = d.pull(6, next); replies[6] == nil || replies[5] != nil {
		t.Errorf("told %v", replies)
	}
}

// If a device's connection ends while its next session is about to start, the device never appears
// offline.
func TestOnlineBetweenSessions(t *testing.T) {
	d := newDriver(t)
	before, _, _ := d.attach(5)
	d.pull(5, before)
	next, _, _ := d.attach(6)
	if _, presence := d.ask(&nodepb.Detach{Origin: d.origin(5, 0)}); len(presence) != 0 {
		t.Errorf("presence %v", presence)
	}
	if replies, presence := d.pull(6, next); replies[6] == nil || len(presence) != 0 {
		t.Errorf("told %v, presence %v", replies, presence)
	}
}

// The late attach arrives before the live session has re-attached to a new leader. The live session
// has the lower number, but survives.
func TestLateAttachBeforeResumption(t *testing.T) {
	d := newDriver(t)
	late, _, _ := d.attach(6)
	const live = 4 << 32
	resume := &nodepb.Attach{Origin: d.origin(5, live), Tag: 2, Resumes: live}
	replies, _ := d.ask(resume)
	if a, ok := replies[5].(*nodepb.Attached); !ok || a.GetSession() != live || kicked(replies, 6) != 0 {
		t.Fatalf("told %v", replies)
	}
	// If the late session turns out to be alive, it is the newer one.
	replies, _ = d.pull(6, late)
	if kicked(replies, 5) != closeReplaced {
		t.Errorf("told %v", replies)
	}
	if replies, _ = d.ask(resume); kicked(replies, 5) != closeReplaced {
		t.Errorf("told %v", replies)
	}
}

// Of two sessions that have not pulled yet, the later is kept. The other may attach again.
func TestTwoPendingSessions(t *testing.T) {
	d := newDriver(t)
	d.attach(5)
	next, replies, _ := d.attach(6)
	if kicked(replies, 5) != closeUnavailable {
		t.Errorf("told %v", replies)
	}
	if replies, _ := d.pull(6, next); replies[6] == nil {
		t.Errorf("told %v", replies)
	}
}

// A session that has not pulled yet can send as soon as it does, so it is notified of device
// changes. A new device is linked once that session has confirmed the change or ended.
func TestPendingSessionConfirmsDevices(t *testing.T) {
	d := newDriver(t)
	live, _, _ := d.attach(5)
	d.pull(5, live)
	next, _, _ := d.attach(6)
	replies, _ := d.ask(&nodepb.Ask{Request: 77, User: "bob", Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "tablet", Password: "pw"}}})
	for conn, session := range map[uint64]uint64{5: live, 6: next} {
		if m, ok := replies[conn].(*nodepb.Devices); !ok || m.GetSession() != session {
			t.Errorf("conn %d receives %v", conn, replies[conn])
		}
	}
	epoch := replies[6].(*nodepb.Devices).GetEpoch()
	if replies, _ = d.ask(&nodepb.DevicesSeen{Origin: d.origin(5, live), Epoch: epoch}); len(replies) != 0 {
		t.Errorf("answered before all have seen it: %v", replies)
	}
	if replies, _ = d.ask(&nodepb.Detach{Origin: d.origin(6, next)}); len(replies) != 1 {
		t.Errorf("not answered after all remaining sessions confirmed: %v", replies)
	}
}

// If a session is on an unreachable node, a link request is refused before it changes anything.
// Otherwise its response would wait, and each retry would leave a device behind.
func TestLinkIsRefusedWhileASessionIsUnreachable(t *testing.T) {
	d := newDriver(t)
	live, _, _ := d.attach(5)
	d.pull(5, live)
	link := &nodepb.Ask{Request: 77, User: "bob", Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "tablet", Password: "pw"}}}
	devices := len(d.state.devices.list)
	for _, silent := range []uint64{5, 6} {
		want := devices + int(silent-5)
		out := d.state.Step(actor.Context{Now: 1_750_000_000_000, Unreachable: func(conn uint64) bool { return conn == silent }}, link)
		if got := len(d.state.devices.list); got != want || (len(out.Mutations) == 0) != (want == devices) {
			t.Errorf("%d is unreachable: %d devices of %d, and %d mutations", silent, got, devices, len(out.Mutations))
		}
		if silent == 5 && len(out.Effects) != 1 {
			t.Errorf("not refused at once: %v", out.Effects)
		}
	}
}

// Unlinking a device ends its session, even one that has not pulled yet.
func TestUnlinkEndsPendingSession(t *testing.T) {
	d := newDriver(t)
	live, _, _ := d.attach(5)
	d.pull(5, live)
	next, _, _ := d.attach(6)
	replies, _ := d.ask(&nodepb.Ask{Request: 77, User: "bob", Asker: "bob", Device: 2, Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 1}}})
	if kicked(replies, 5) != closeUnlinked || kicked(replies, 6) != closeUnlinked {
		t.Errorf("told %v", replies)
	}
	if replies, _ = d.pull(6, next); len(replies) != 0 {
		t.Errorf("told %v", replies)
	}
}

// A request that removes devices is answered only once their sessions have confirmed that they
// ended. A gateway may learn of the removal late, and keeps sending until then.
func TestUnlinkWaitsForSessions(t *testing.T) {
	unlink := &nodepb.Ask{Request: 77, User: "bob", Asker: "bob", Device: 2, Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 1}}}
	erase := &nodepb.Ask{Request: 77, User: "bob", Asker: "bob", Device: 2, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: "pw"}}}
	link := &nodepb.Ask{Request: 78, User: "bob", Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "tablet", Password: "pw"}}}
	for name, ask := range map[string]*nodepb.Ask{"unlink": unlink, "delete": erase} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			live, _, _ := d.attach(5)
			d.pull(5, live)
			next, _, _ := d.attach(6)
			answers := func(in actor.Input) (done, linked bool) {
				for _, e := range d.state.Step(actor.Context{Now: 1_750_000_000_000, Rows: d.rows}, in).Effects {
					if to, ok := e.(actor.ToConn); ok {
						a, _ := to.Msg.(*nodepb.Answer)
						done = done || a.GetDone() != nil && a.GetRequest() == 77
						linked = linked || a.GetLinked() != nil && a.GetRequest() == 78
					}
				}
				d.state.Check()
				return done, linked
			}
			if name == "unlink" {
				if _, linked := answers(link); linked {
					t.Error("linked before a session has seen the device")
				}
			}
			if done, _ := answers(ask); done || d.state.Idle() {
				t.Errorf("answered %v, and may be forgotten %v, while two sessions may go on", done, d.state.Idle())
			}
			if n := len(d.state.Attachments()); n < 2 {
				t.Errorf("%d attachments: if their node died, nothing would end the sessions", n)
			}
			for conn, session := range map[uint64]uint64{5: live, 6: next} {
				if done, _ := answers(&nodepb.DevicesSeen{Origin: d.origin(conn, session), Epoch: 1}); done {
					t.Error("a session that has confirmed the device list still counts as open")
				}
			}
			if done, linked := answers(&nodepb.Detach{Origin: d.origin(5, live)}); done || linked {
				t.Errorf("answered %v, linked %v, while one may go on", done, linked)
			}
			done, linked := answers(&nodepb.Detach{Origin: d.origin(6, next)})
			if !done || linked != (name == "unlink") || len(d.state.answers.pending) != 0 || len(d.state.sessions.ending) != 0 {
				t.Errorf("answered %v, linked %v, left %v and %v", done, linked, d.state.answers.pending, d.state.sessions.ending)
			}
			if done, _ = answers(&nodepb.Detach{Origin: d.origin(6, next)}); done {
				t.Error("answered twice")
			}
		})
	}
}

// Both sessions survive hibernation.
func TestPendingSessionSurvivesHibernation(t *testing.T) {
	w := populatedWorld(t)
	d := &driver{t: t, state: w.state("bob"), given: 9 << 32}
	d.state.devices.list[0].att = actor.Attachment{}
	live, _, _ := d.attach(5)
	d.pull(5, live)
	next, _, _ := d.attach(6)
	w.open = nil
	list := d.state.Attachments()
	again, err := load("bob", w.rowsOf("bob"), list)
	if err != nil {
		t.Fatal(err)
	}
	d.state = again
	if a := again.Attachments(); len(a) != 2 || a[0] != list[0] || a[1] != list[1] {
		t.Fatalf("at rest %+v, then %+v", list, a)
	}
	if replies, _ := d.pull(6, next); kicked(replies, 5) != closeReplaced {
		t.Errorf("told %v", replies)
	}
}
