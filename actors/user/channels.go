package user

import (
	"github.com/rookery-im/rookery/internal/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// changeChannel records that an account joined or left a channel, or has a new role.
// It keeps the user's list of groups, and tells the devices. Posts never come here.
func (f memberships) changeChannel(e *storepb.GroupEvent) {
	id, account := e.GetGroup(), e.GetMembers()[0].GetAccount()
	if !f.u.exists() || account != f.u.account.GetCreated() {
		if e.GetChange() == storepb.GroupEvent_ADDED { // the account was deleted while it was being added
			f.leave(id, account)
		}
		return
	}
	switch reserved := f.rows.get(id).GetReservedUntil(); {
	case e.GetChange() == storepb.GroupEvent_ROLE_CHANGED:
	case e.GetChange() == storepb.GroupEvent_ADDED:
		f.rows.set(id, &storepb.MembershipRow{Confirmed: true})
	case e.GetChange() == storepb.GroupEvent_REMOVED && reserved > f.u.ctx.Now: // it may be being added again
		f.rows.set(id, &storepb.MembershipRow{ReservedUntil: reserved})
	default:
		f.rows.delete(id)
	}
	if len(f.u.devices.list) > 0 && f.u.quota.takesNotice() {
		f.u.index.nextTimeSeen(e.GetTime())
		f.u.index.append(&storepb.Entry{Expires: f.u.ttl(0), Body: &storepb.Entry_GroupEvent{GroupEvent: e}}, 0, nil)
	}
}

// takesNotice keeps an admin who adds and removes the user again and again from filling the
// space for direct messages.
func (q *quota) takesNotice() bool {
	events := 0
	for _, it := range q.u.index.items {
		if it.kind == itemEvent && !it.group {
			events++
		}
	}
	return events < min(limits.ChannelNotices, q.u.settings.MailboxEntries/4)
}
