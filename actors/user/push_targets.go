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

// pushFeature keeps the devices' push targets. push.go decides when they are notified.
func pushFeature() userFeature {
	inUse := (*storepb.AccountRow).GetHasPush
	return userFeature{
		tables: []tableSpec{{kind: targetRow, perDevice: true, inUse: inUse}, {kind: pushedRow, perDevice: true, inUse: inUse}},
		handlers: []handler{{
			body: (*nodepb.Ask_SetPushTarget)(nil), level: feature.Jobs, run: (*stepper).setPushTarget,
		}, {
			body: (*nodepb.Ask_DropPushTarget)(nil), level: feature.Jobs, public: true, run: (*stepper).dropPushTarget,
		}, {
			body: (*nodepb.Ask_GetPush)(nil), level: feature.Jobs, public: true, run: (*stepper).getPush,
		}},
	}
}

// hasTargets reports whether any device has a push target.
func (s *State) hasTargets() bool { return s.account.GetHasPush() && s.rowCount(targetRow) > 0 }

func (s *State) target(d *device) *storepb.PushTarget {
	return decodeRow[storepb.PushTarget](s, targetRow, devicePrefix(d.number()))
}

func (s *State) setsFirstTarget(ask *nodepb.Ask) bool {
	return ask.GetSetPushTarget().GetTarget() != nil && !s.hasTargets()
}

func (t *stepper) setPushTarget(ask *nodepb.Ask) {
	d, target := t.device(ask.GetDevice()), ask.GetSetPushTarget().GetTarget()
	if t.setsFirstTarget(ask) {
		t.askBranchesToWake()
	}
	switch {
	case target == nil:
		t.deleteTarget(d)
	case d.push == nil || !proto.Equal(target, t.target(d)):
		if !t.account.GetHasPush() {
			t.account.HasPush = true
			t.putAccount()
		}
		t.setRow(targetRow, devicePrefix(d.number()), target)
		d.push = &devicePush{}
		t.setPushed(d, &storepb.PushedRow{Seq: t.lastSeq}) // the device is running, and fetches what waits now
	}
	t.done(ask)
}

// askBranchesToWake rewrites the watermark of each group, which tells its branch whether the
// user has a target. After the last target has gone, the next entry of a group does that.
func (t *stepper) askBranchesToWake() {
	for _, id := range t.rowKeys(membershipRow) {
		if c := t.conv(id); c.lastOrder > 0 { // a channel has no branch
			t.groupChanged(c)
		}
	}
}

func (t *stepper) dropPushTarget(ask *nodepb.Ask) {
	m := ask.GetDropPushTarget()
	if d := t.device(m.GetDevice()); d != nil && proto.Equal(m.GetTarget(), t.target(d)) {
		t.deleteTarget(d)
	}
	t.done(ask)
}

func (t *stepper) deleteTarget(d *device) {
	if d.push != nil {
		d.push = nil
		t.deleteRow(targetRow, devicePrefix(d.number()))
		t.deleteRow(pushedRow, devicePrefix(d.number()))
	}
}

// getPush answers the job's handler before each attempt. The job may be hours old by then.
func (t *stepper) getPush(ask *nodepb.Ask) {
	job := ask.GetGetPush().GetJob()
	d := t.device(job.GetDevice())
	if d == nil || d.push == nil || t.account.GetBanned() || job.GetExpires() <= t.ctx.Now || t.silenced(job.GetConversation()) ||
		!job.GetCall() && (!t.waitsFor(d, job.GetSeq()) || t.superseded(d, job)) {
		t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Push{Push: &nodepb.PushView{}}})
		return
	}
	t.effect(actor.ReadRows{Query: badgeQuery{request: ask.GetRequest(), owner: t.owner(), target: t.target(d)}})
}

// superseded reports whether a later job will wake the device. Without this, the jobs of a
// device would pile up while its push service is down.
func (t *stepper) superseded(d *device, job *storepb.PushJob) bool {
	last := d.push.last
	if last.GetSeq() <= job.GetSeq() || last.GetAt() == 0 {
		return false
	}
	it := t.itemAt(last.GetSeq())
	return it != nil && !t.stale(it)
}
