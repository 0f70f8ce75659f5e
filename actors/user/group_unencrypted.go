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
// Until the notice arrives, the group counts as late (see group_epochs.go). No group may learn
// late that a device was removed, so a removal is reported to every group.

// skipUnencrypted returns the groups that must be told about a new device or new keys. If it
// skips any group, it records that in the account.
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

// noteUnencrypted marks the new membership row of a group as unencrypted. It does so only if the reservation's row
// exists, because only that row shows whether the group's encryption notice arrived before the user was added.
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
