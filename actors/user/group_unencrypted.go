package user

import (
	"slices"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// An unencrypted group does not need to know about a member's new device or keys, so the user's
// actor does not report them to such groups. The actor learns that a group is unencrypted when
// the user joins. If the group turns on encryption later, it sends a notice to each member. A
// member that has skipped a change since joining then reports the change.
//
// So a newly encrypted group may learn of a new device late, which is safe (see group_epochs.go). Learning late of a
// removed device is not safe, so a removal is reported to every group.

// skipUnencrypted returns the groups that must be told about a new device or new keys. If it skips any group, it
// increments the account's SkippedChanges.
func (f memberships) skipUnencrypted() []string {
	all := f.ids()
	told := slices.DeleteFunc(slices.Clone(all), f.isUnencrypted)
	if len(told) < len(all) {
		f.u.account.SkippedChanges++
		f.u.putAccount()
	}
	return told
}

// isUnencrypted reports whether a group is known to be unencrypted. It ignores a row from before
// a restore, because the restore may have lost the group's encryption notice.
func (f memberships) isUnencrypted(id string) bool {
	era := f.rows.Get(id).GetUnencryptedEra()
	return era != 0 && era == f.u.ctx.Era.Mark()
}

// noteUnencrypted records in a new membership row that the group is unencrypted. The group's encryption notice can
// arrive before the user is added, and is then recorded only in the reservation row. So noteUnencrypted does nothing if
// the reservation row is missing or records such a notice.
func (f memberships) noteUnencrypted(id string, row *storepb.MembershipRow, era uint32) {
	if reservation := f.rows.Get(id); era != 0 && reservation != nil && !reservation.GetEncrypted() {
		row.UnencryptedEra, row.SkippedChanges = era, f.u.account.GetSkippedChanges()
	}
}

// becameEncrypted handles a group's notice that it has turned on encryption.
func (f memberships) becameEncrypted(id string) {
	row := f.rows.Get(id)
	if row == nil {
		return
	}
	if row.GetUnencryptedEra() != 0 && row.GetSkippedChanges() != f.u.account.GetSkippedChanges() {
		f.u.relay(storepb.NewDeviceChange(id, f.member(), 0))
	}
	row.Encrypted, row.UnencryptedEra, row.SkippedChanges = true, 0, 0
	f.set(id, row)
}
