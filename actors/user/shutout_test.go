package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// waysToShutOut are the requests that shut out bob's device 1.
func waysToShutOut() map[string]*nodepb.Ask {
	byOperator := func(m *nodepb.ManageUser) *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: m}}
	}
	ways := map[string]*nodepb.Ask{
		"unlink":             {Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 1}}},
		"delete":             {Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: "pw"}}},
		"password":           {Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{Old: "pw", New: "pw", LogoutOthers: true}}},
		"operator's unlink":  byOperator(&nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: 1}}),
		"operator's delete":  byOperator(&nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}),
		"operator's banning": byOperator(&nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: true}}),
	}
	for _, ask := range ways {
		ask.Request, ask.User, ask.Asker, ask.Device = 77, "bob", "bob", 2
	}
	return ways
}

// answer runs one input, and returns the last answer to a request that it causes, or nil.
func (d *driver) answer(in actor.Input, unknownSessions bool) (answer *nodepb.Answer) {
	ctx := actor.Context{Now: 1_750_000_000_000, Level: feature.Newest, UnknownSessions: unknownSessions, Rows: d.rows}
	for _, e := range d.state.Step(ctx, in).Effects {
		if to, ok := e.(actor.ToConn); ok {
			if a, ok := to.Msg.(*nodepb.Answer); ok {
				answer = a
			}
		}
	}
	return answer
}

func TestNewLeaderShutsNobodyOut(t *testing.T) {
	for name, ask := range waysToShutOut() {
		d := newDriver(t)
		if a := d.answer(ask, true); a.GetFault().GetReason() != fault.ReasonLeaderChanged {
			t.Errorf("%s, while sessions are unknown: %v", name, a)
		}
		if a := d.answer(ask, false); a.GetDone() == nil {
			t.Errorf("%s, afterwards: %v", name, a)
		}
	}
}

// A session that the new leader does not know would send without a copy for the new device.
func TestNewLeaderLinksOnlyAFirstDevice(t *testing.T) {
	d := newDriver(t)
	link := &nodepb.Ask{User: "bob", Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: "pw"}}}
	if a := d.answer(link, true); a.GetFault().GetReason() != fault.ReasonLeaderChanged {
		t.Errorf("a further device, while sessions are unknown: %v", a)
	}
	if a := d.answer(link, false); a.GetLinked() == nil {
		t.Errorf("a further device, afterwards: %v", a)
	}

	for _, number := range d.state.devices.others(0) {
		unlink := &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: number}}
		d.answer(&nodepb.Ask{User: "bob", Body: &nodepb.Ask_ManageUser{ManageUser: unlink}}, false)
	}
	if a := d.answer(link, true); a.GetLinked() == nil {
		t.Errorf("the first device, while sessions are unknown: %v", a)
	}
}

// A device has connected elsewhere, and the node of its earlier session has not heard of that.
// Neither the request nor its repetition may say that the device is out.
func TestShutOutWaitsForReplacedSession(t *testing.T) {
	for name, ask := range waysToShutOut() {
		h := newHome(t)
		d := &driver{t: t, state: h.state("bob"), rows: h.rowsOf("bob"), given: 9 << 32}
		for conn := uint64(5); conn <= 6; conn++ {
			session, _, _ := d.attach(conn)
			d.pull(conn, session)
		}
		d.ask(&nodepb.Detach{Origin: d.origin(6, 0)})
		h.reload("bob", d.state.Attachments())
		d.state = h.state("bob")

		for range 2 {
			if a := d.answer(ask, false); a != nil && a.GetFault().GetReason() != fault.ReasonOutcomeUnknown {
				t.Errorf("%s, while the session is open: %v", name, a)
			}
		}
		if a := d.answer(&nodepb.Detach{Origin: d.origin(5, 0)}, false); a.GetDone() == nil {
			t.Errorf("%s, once it has closed: %v", name, a)
		}
	}
}
