package user

import (
	"cmp"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// disappearing ends the mailbox's entries that a timer has ended and that wait for no device. A timer does
// not end the delivery to a device that was linked in time. A later one would delete the message at once.
// So if the user has no earlier device, the entry expires at Entry.disappears.
type disappearing struct{ u *State }

func disappearingOf(u *State) disappearing { return disappearing{u} }

// unawaited reports whether an entry disappears, and does so before any of the devices was linked.
func (f disappearing) unawaited(disappears uint64) bool {
	return disappears != 0 && (len(f.u.devices.list) == 0 || f.u.devices.list[0].row.GetLinked() >= disappears)
}

// end returns when an entry expires while the user has its present devices, or 0 for never.
func (f disappearing) end(it *item) uint64 {
	if f.unawaited(it.disappears) {
		return it.disappears
	}
	return it.expires
}

// byClock reports whether a user has chosen an entry's end, so that a gap in time does not delay it.
func (f disappearing) byClock(it *item) bool { return it.ownTTL || f.unawaited(it.disappears) }

// ended reports whether an entry has expired by a time.
func (f disappearing) ended(it *item, now actor.Tick) bool {
	if f.byClock(it) {
		return reached(f.end(it), now.Clock())
	}
	return reached(f.end(it), now.Expiry)
}

func reached(end, now uint64) bool { return end != 0 && end <= now }

// targetTime returns the time of the message that a peer's edit replaces, or 0 if that is not known or not needed.
func (f disappearing) targetTime(c *conv, m *storepb.Message) uint64 {
	if timersOf(f.u).of(m) == nil || !isEdit(m) || !f.u.rows.Readable() {
		return 0
	}
	var target dedup.Result
	target, f.u.rows.Err = c.sender.Search(f.u.rows.Store, c.peer, m.GetReplyTo())
	if target.Time == 0 && f.u.rows.Err == nil {
		target.Time, f.u.rows.Err = historyOf(f.u).view().TimeOf(f.u.rows.Store, c.peer, c.peer, m.GetReplyTo())
	}
	return target.Time
}

// mark sets when the chat's timer ends the entry of a direct message. See targetTime for target.
func (f disappearing) mark(e *storepb.Entry, target uint64) *storepb.Entry {
	m := e.GetMessage()
	timers := timersOf(f.u).of(m)
	if timers == nil || dedup.IsEncrypted(m) {
		return e
	}
	at := group.Disappears(timers, m)
	if isEdit(m) {
		at = group.EditDisappears(timers, target)
	}
	if e.Disappears = 0; at < e.GetExpires() {
		e.Disappears = at
	}
	return e
}

func isEdit(m *storepb.Message) bool {
	return isControl(m) && len(m.GetReplyTo()) > 0 && dedup.Subject(m) != nil
}

// tellBranches follows the unlinking of the last device, for which the user's groups may have kept messages.
func (f disappearing) tellBranches() {
	for _, id := range membershipsOf(f.u).ids() {
		timed := true
		if branch := f.u.rows.Store.Local(group.BranchID(id)); branch != nil {
			var err error
			timed, err = group.Timed(branch)
			f.u.rows.Err = cmp.Or(f.u.rows.Err, actor.Blame(branch, err))
		}
		if timed {
			f.u.effect(actor.Notify{To: group.BranchID(id), Input: group.LoggedOut{}})
		}
	}
}
