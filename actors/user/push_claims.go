package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/user/pushtoken"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file is the user's side of package pushtoken. Every change of a target relays a claim in the same
// batch, so the token's actor lists exactly the devices that have the token.

// claim stores a target, and tells its token's actor. m has the claim's time and options.
func (f pushTargets) claim(d *device, target *storepb.PushTarget, m *storepb.PushClaim) {
	target.Claimed = m.GetTime()
	f.targets.Set(table.DeviceKey(d.number()), target)
	m.User, m.Device, m.Shared = f.u.id, d.number(), target.GetShared()
	f.u.relay(storepb.NewPushClaim(pushtoken.ID(target), m))
}

// release runs before a device's target is deleted, or gets another token.
func (f pushTargets) release(d *device) {
	if d.push != nil && f.target(d).GetClaimed() != 0 {
		f.u.relay(storepb.NewPushRelease(pushtoken.ID(f.target(d)), f.u.id, d.number()))
	}
}

// lose deletes a target whose token another account has taken, unless the device has registered again since.
func (f pushTargets) lose(m *storepb.PushClaim) {
	if d := f.u.devices.get(m.GetDevice()); d != nil && f.target(d).GetClaimed() == m.GetTime() {
		f.delete(d)
	}
	if m.GetRequest() != 0 {
		f.u.done(&nodepb.Ask{Request: m.GetRequest()})
	}
}

// takeFromOthers deletes the targets of the user's other devices that have the same token.
func (f pushTargets) takeFromOthers(d *device, target *storepb.PushTarget) {
	for _, other := range f.u.devices.list {
		if other != d && other.push != nil && pushtoken.ID(f.target(other)) == pushtoken.ID(target) {
			f.delete(other)
		}
	}
}

// claimOlder claims the targets that releases before 0.3 have stored. Their time is that of
// their device's linking. It reports whether the claim of the device will answer the request.
func (f pushTargets) claimOlder(device uint32, request uint64) (answers bool) {
	if !pushtoken.NeedsClaims(f.u.account) {
		return false
	}
	f.u.account.PushClaimed = true
	f.u.putAccount()
	for _, d := range slices.Backward(f.u.devices.list) {
		if target := f.target(d); d.push != nil && target.GetClaimed() == 0 {
			m := &storepb.PushClaim{Time: max(1, d.row.GetLinked())}
			if d.number() == device {
				m.Request, answers = request, true
			}
			f.takeFromOthers(d, target)
			f.claim(d, target, m)
		}
	}
	return answers
}

func (f pushTargets) claimOnRequest(ask *nodepb.Ask) {
	if f.u.ctx.OutboxFull {
		f.u.fail(ask, fault.OutboxFull())
	} else if !f.claimOlder(ask.GetClaimPush().GetDevice(), ask.GetRequest()) {
		f.u.done(ask)
	}
}

// claimAgain repeats the claims after a restore, which erases the rows of all tokens.
func (f pushTargets) claimAgain() {
	for _, d := range f.u.devices.list {
		if target := f.target(d); target.GetClaimed() != 0 {
			f.claim(d, target, &storepb.PushClaim{Time: target.GetClaimed()})
		}
	}
}
