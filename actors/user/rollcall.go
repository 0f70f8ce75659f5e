package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// rollCall hides a change of leader from people.
//
// A session that the shard's roll call has listed counts as its device's session. It gets no entry
// until it has attached, and each step asks it to do that now. While the roll call is open, a device
// without a session may be connected too. So whatever depends on that is held until the end.
type rollCall struct{ u *State }

func rollCallOf(u *State) rollCall { return rollCall{u} }

// cameOnline is held for a new session that seems to be the user's first.
type cameOnline struct{ session uint64 }

// Traits implements actor.Input.
func (cameOnline) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// pushesHeld is held for the notifications of devices that seem to be offline.
type pushesHeld struct{}

// Traits implements actor.Input.
func (pushesHeld) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// undecided reports whether it is not known yet if the user is online.
func (r rollCall) undecided() bool {
	return r.u.ctx.RollCall != 0 && len(r.u.devices.list) > 0 && !presenceOf(r.u).shownOnline()
}

func (r rollCall) take(in actor.Input) {
	switch m := in.(type) {
	case actor.Listed:
		r.list(m.Attachment)
	case actor.Offline:
		if !r.u.devices.online() {
			r.u.goOffline(m.LastSeen)
		}
	case cameOnline:
		r.reportOnline(m)
	case pushesHeld:
		r.u.push.held = false
		r.u.push.notifyDisconnected()
	}
}

// list takes a session under the rules for one that resumes, and ignores it where attach would refuse it.
func (r rollCall) list(a actor.Attachment) {
	d := r.u.devices.get(a.Device)
	known := slices.ContainsFunc(r.u.Attachments(), func(b actor.Attachment) bool { return b.Conn == a.Conn })
	if known || d == nil || r.u.account.GetBanned() || d.att.Session > a.Session {
		return
	}
	r.u.sessions.begin(d, a)
	r.u.schedule()
}

// noteOnline handles the user's first known session. A resumed one was reported when it began.
func (r rollCall) noteOnline(session uint64, resumed bool) {
	open := r.u.ctx.RollCall != 0
	r.u.effect(actor.PresenceChanged{Online: true, Unreported: resumed || open})
	if open && !resumed && r.u.ctx.Webhooks.Wants(hook.UserOnline) {
		r.u.effect(actor.Hold{Input: cameOnline{session}})
	}
}

// reportOnline raises the webhook, unless the user has left again or was online before.
func (r rollCall) reportOnline(m cameOnline) {
	older := func(d *device) bool { return d.attached() && d.att.Session < m.session }
	switch {
	case !r.u.devices.online() || slices.ContainsFunc(r.u.devices.list, older):
	case r.u.ctx.RollCall != 0:
		r.u.effect(actor.Hold{Input: m})
	default:
		r.u.raiseChange(hook.UserOnline)
	}
}

// refuseProfile makes the gateway repeat a request that would show presence. If the roll call takes
// longer, the profile is answered without it.
func (r rollCall) refuseProfile(ask *nodepb.Ask) *nodepb.Fault {
	if ask.GetGetProfile() == nil || !r.undecided() || r.u.ctx.Now >= r.u.ctx.RollCall+millis(limits.RollCallProfile) {
		return nil
	}
	if !presenceOf(r.u).visibleTo(ask.GetAsker()) {
		return nil
	}
	return fault.LeaderChanged()
}

// endStep hurries the listed sessions, and holds the notifications that the step cannot decide.
func (r rollCall) endStep() {
	u := r.u
	for _, d := range u.devices.list {
		if d.att.Listed {
			o := &nodepb.Origin{Conn: d.att.Conn, User: u.id, Device: d.number(), Session: d.att.Session}
			u.effect(actor.Ephemeral{Conn: d.att.Conn, Msg: &nodepb.Hurry{Origin: o}})
		}
	}
	if u.ctx.RollCall == 0 {
		return
	}

	waits := func(d *device) bool { return d.push != nil && !d.online() && (d.push.due != 0 || u.push.owesCall(d)) }
	if !u.push.held && slices.ContainsFunc(u.devices.list, waits) {
		u.push.held = true
		u.effect(actor.Hold{Input: pushesHeld{}})
	}
}
