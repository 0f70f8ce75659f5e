package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// answers holds the REST answers that wait for sessions or groups.
type answers struct {
	u       *State
	pending []pendingAnswer
}

// pendingAnswer is the answer to a request that changes devices or keys. It waits until
// the sessions have confirmed the new list of devices, or have closed, and for the user's groups.
type pendingAnswer struct {
	request uint64
	device  uint32        // the new device, if the request links one
	linked  uint64        // and when
	keys    *nodepb.Keys  // the answer, if the request uploads keys
	refusal *nodepb.Fault // the answer, if the device to unlink is gone already
	unlinks bool          // the request fails if a group is late
	epoch   uint64
	waiting map[uint64]struct{} // sessions
	told    groupWait
}

// devicesSeen notes that a session now stamps its sends with the devices of the epoch, and
// has no older send in flight.
func (as *answers) devicesSeen(m *nodepb.DevicesSeen) {
	as.pending = slices.DeleteFunc(as.pending, func(l pendingAnswer) bool {
		if l.device != 0 && m.GetEpoch() >= l.epoch {
			delete(l.waiting, m.GetOrigin().GetSession())
		}
		return as.finish(l)
	})
}

// leave stops pending answers from waiting for a closed session.
func (as *answers) leave(session uint64) {
	as.pending = slices.DeleteFunc(as.pending, func(l pendingAnswer) bool {
		delete(l.waiting, session)
		return as.finish(l)
	})
}

func (as *answers) finish(l pendingAnswer) bool {
	if len(l.waiting) > 0 || len(l.told.groups) > 0 {
		return false
	}
	a := &nodepb.Answer{Request: l.request, Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}
	if l.device != 0 {
		as.u.devices.claim(l.device)
		a.Body = &nodepb.Answer_Linked{Linked: &nodepb.Linked{Device: l.device, Time: l.linked}}
	} else if l.keys != nil {
		a.Body = &nodepb.Answer_Keys{Keys: l.keys}
	} else if l.refusal != nil {
		a.Body = &nodepb.Answer_Fault{Fault: l.refusal}
	}
	as.u.effect(actor.ToConn{Msg: a})
	return true
}

// onceEnded answers a request that shuts devices out once their sessions have closed,
// so that none of their sends is accepted after the answer. A session on an unreachable
// node closes when that node returns or is given up. The request may time out before then,
// with an unknown outcome.
func (as *answers) onceEnded(ask *nodepb.Ask, sessions []actor.Attachment) {
	l := pendingAnswer{request: ask.GetRequest(), unlinks: ask.Unlinks(), waiting: map[uint64]struct{}{}}
	for _, a := range sessions {
		l.waiting[a.Session] = struct{}{}
	}
	as.await(l)
}

// await sends an answer now, or keeps it until its sessions and the user's groups have responded.
func (as *answers) await(l pendingAnswer) {
	l.told = as.waitForGroups(l)
	if !as.finish(l) {
		as.pending = append(as.pending, l)
	}
}

// awaitsLogin reports whether the login that has linked a device is still unanswered.
func (as *answers) awaitsLogin(d *device) bool {
	return slices.ContainsFunc(as.pending, func(l pendingAnswer) bool { return l.device == d.number() })
}
