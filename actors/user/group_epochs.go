package user

import (
	"slices"

	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// When a user's devices or keys change, its encrypted groups must raise their epochs. The user
// tells every group on its list, even one that only has a reservation, because a group may be
// becoming encrypted or adding the user at that moment.

// groupWait is the part of a pending answer that waits for groups to confirm a change.
type groupWait struct {
	groups map[string]struct{}
	until  uint64 // Unix milliseconds; after that the answer leaves without them
}

// noteDevicesChanged lists the groups that this step must tell.
func (t *stepper) noteDevicesChanged() {
	if t.ctx.Level >= feature.Recovery {
		t.untold = t.rowKeys(membershipRow)
	}
}

// cannotTellGroups reports whether a change of devices must wait for space in the outbox.
func (t *stepper) cannotTellGroups() bool {
	return t.ctx.OutboxFull && t.ctx.Level >= feature.Recovery && t.rowCount(membershipRow) > 0
}

// tellGroups relays the change that this step has noted, if any. Unless request is 0, each
// group confirms it.
func (t *stepper) tellGroups(request uint64) (w groupWait) {
	if len(t.untold) == 0 {
		return w
	}
	w = groupWait{groups: map[string]struct{}{}, until: t.ctx.Now + millis(limits.EpochWait)}
	change := &storepb.DevicesChanged{User: t.id, Account: t.account.GetCreated(), Request: request}
	for _, id := range t.untold {
		t.relay(&storepb.Step{To: id, Body: &storepb.Step_DevicesChanged{DevicesChanged: change}})
		w.groups[id] = struct{}{}
	}
	t.untold = nil
	return w
}

// groupConfirmed notes that a group's new epoch is durable.
func (t *stepper) groupConfirmed(m *storepb.DevicesChanged) {
	t.answers = slices.DeleteFunc(t.answers, func(l pendingAnswer) bool {
		if l.request == m.GetRequest() {
			delete(l.told.groups, m.GetConfirmedBy())
		}
		return t.finish(l)
	})
}

// endGroupWaits stops waiting for groups that are late. The outbox still brings them the change.
func (t *stepper) endGroupWaits() {
	t.answers = slices.DeleteFunc(t.answers, func(l pendingAnswer) bool {
		if l.told.until <= t.ctx.Now {
			clear(l.told.groups)
		}
		return t.finish(l)
	})
}

// groupWaitDeadline is when the oldest wait for groups ends, or 0.
func (s *State) groupWaitDeadline() uint64 {
	for i := range s.answers {
		if w := &s.answers[i].told; len(w.groups) > 0 {
			return w.until
		}
	}
	return 0
}
