package user

import (
	"slices"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// An unencrypted group has no use for a member's new device or keys, so the user skips such groups. The user
// learns that a group is unencrypted when it joins. If the group is encrypted later, the group notifies each
// member, and a member who has skipped a change since it joined reports that change then.
//
// Until the notice arrives, the group counts as late (see group_epochs.go). The removal of a device must not
// be late, so it skips no group.

// skipUnencrypted returns the groups that must hear of a new device or of new keys. It records that it has skipped the others.
func (f memberships) skipUnencrypted() []string {
	all := f.ids()
	told := slices.DeleteFunc(slices.Clone(all), f.isUnencrypted)
	if len(told) < len(all) {
		f.u.account.SkippedChanges++
		f.u.putAccount()
	}
	return told
}

// isUnencrypted does not trust a row from before a restore, which may have lost the group's notice.
func (f memberships) isUnencrypted(id string) bool {
	era := f.rows.Get(id).GetUnencryptedEra()
	return era != 0 && era == f.u.ctx.Era.Mark()
}

// noteUnencrypted marks the new row of a group that the user has joined. It needs the row of the
// reservation, because only that row shows whether the group's notice has overtaken the addition.
func (f memberships) noteUnencrypted(id string, row *storepb.MembershipRow, era uint32) {
	if reservation := f.rows.Get(id); era != 0 && reservation != nil && !reservation.GetEncrypted() {
		row.UnencryptedEra, row.SkippedChanges = era, f.u.account.GetSkippedChanges()
	}
}

// becameEncrypted takes a group's notice.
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
