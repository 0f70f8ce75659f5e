package user

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Both kinds have a device as their key. A device has both rows or neither.
const (
	targetRow mailbox.Kind = 'f' // PushTarget
	pushedRow mailbox.Kind = 'z' // PushedRow
)

// pushTargets keeps the devices' push targets. push.go decides when they are notified.
type pushTargets struct {
	u       *State
	targets table[storepb.PushTarget]
	pushed  table[storepb.PushedRow]
}

func pushTargetsOf(u *State) pushTargets {
	return pushTargets{u, table[storepb.PushTarget]{u, targetRow}, table[storepb.PushedRow]{u, pushedRow}}
}

func pushFeature() userFeature {
	inUse := (*storepb.AccountRow).GetHasPush
	return spec[pushTargets]{
		of:     pushTargetsOf,
		tables: []tableSpec{{kind: targetRow, perDevice: true, inUse: inUse}, {kind: pushedRow, perDevice: true, inUse: inUse}},
		handlers: []handler[pushTargets]{
			{body: (*nodepb.Ask_SetPushTarget)(nil), level: feature.Jobs, run: pushTargets.set},
			{body: (*nodepb.Ask_DropPushTarget)(nil), from: anyone, level: feature.Jobs, run: pushTargets.drop},
			{body: (*nodepb.Ask_GetPush)(nil), from: anyone, level: feature.Jobs, run: pushTargets.getPush},
		},
	}
}

func (f pushTargets) target(d *device) *storepb.PushTarget {
	return f.targets.getOrEmpty(devicePrefix(d.number()))
}

func (f pushTargets) setsFirst(ask *nodepb.Ask) bool {
	return ask.GetSetPushTarget().GetTarget() != nil && !f.u.push.hasTargets()
}

func (f pushTargets) set(ask *nodepb.Ask) {
	d, target := f.u.devices.get(ask.GetDevice()), ask.GetSetPushTarget().GetTarget()
	if f.setsFirst(ask) {
		f.u.inbox.askBranchesToWake()
	}
	switch {
	case target == nil:
		f.delete(d)
	case d.push == nil || !proto.Equal(target, f.target(d)):
		if !f.u.account.GetHasPush() {
			f.u.account.HasPush = true
			f.u.putAccount()
		}
		f.targets.set(devicePrefix(d.number()), target)
		d.push = &devicePush{}
		f.setPushed(d, &storepb.PushedRow{Seq: f.u.index.lastSeq}) // the device is running, and fetches what waits now
	}
	f.u.done(ask)
}

func (f pushTargets) drop(ask *nodepb.Ask) {
	m := ask.GetDropPushTarget()
	if d := f.u.devices.get(m.GetDevice()); d != nil && proto.Equal(m.GetTarget(), f.target(d)) {
		f.delete(d)
	}
	f.u.done(ask)
}

func (f pushTargets) delete(d *device) {
	if d.push != nil {
		d.push = nil
		f.targets.delete(devicePrefix(d.number()))
		f.pushed.delete(devicePrefix(d.number()))
	}
}

// getPush answers the job's handler before each attempt. The job may be hours old by then.
func (f pushTargets) getPush(ask *nodepb.Ask) {
	job := ask.GetGetPush().GetJob()
	d := f.u.devices.get(job.GetDevice())
	if d == nil || d.push == nil || f.u.account.GetBanned() || job.GetExpires() <= f.u.ctx.Now || f.u.push.silenced(job.GetConversation()) ||
		!job.GetCall() && (!f.u.push.waitsFor(d, job.GetSeq()) || f.u.push.superseded(d, job)) {
		f.u.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Push{Push: &nodepb.PushView{}}})
		return
	}
	f.u.effect(actor.ReadRows{Query: badgeQuery{request: ask.GetRequest(), owner: convListOf(f.u).owner(f.u.ctx.Now), target: f.target(d)}})
}

func (f pushTargets) setPushed(d *device, row *storepb.PushedRow) {
	d.push.last = row
	f.pushed.set(devicePrefix(d.number()), row)
}
