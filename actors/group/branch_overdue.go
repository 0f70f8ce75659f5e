package group

import (
	"cmp"
	"math"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A member without a device acks nothing, so its branch keeps the log for a device that may come. That
// device has no use for a message that has disappeared. Passes of expiry list such entries as overdue,
// and this file deletes them once no device waits. By then a member without a device has dropped its
// reference, trimMargin earlier. To one that reads the branch later, they are like expired entries.

// LoggedOut is the input that tells a branch that a member has lost its last device.
type LoggedOut struct{}

// Traits implements actor.Input.
func (LoggedOut) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// Timed reports whether a branch has had an entry that disappears. No other needs LoggedOut.
func Timed(branch actor.Rows) (bool, error) {
	row, err := get[storepb.LogExpiryRow](branch, expiryRow, nil)
	return row.GetTimed(), err
}

// trimOverdue deletes overdue entries that no device waits for. It reports whether more may be left to delete.
func trimOverdue(o *output, b *branch) (more bool) {
	row := b.log.expiry.row
	if len(row.GetOverdue()) == 0 {
		return false
	}
	if o.ctx.Rows.Local(b.id) == nil {
		return true
	}
	left := ranges.Within(row.GetOverdue(), b.log.head, b.log.last)
	free, err := withoutAwaited(o.ctx.Rows, b, left)
	gone, budget := &storepb.Progress{Head: b.log.head}, Budget{Entries: trimBatch, Bytes: passBytes}
	for i := 0; i < len(free) && err == nil && !more; i++ {
		done := orders{free[i].GetFirst(), free[i].GetLast()}
		err = readRange(o.ctx.Rows, done.first-1, done.last, func(e *storepb.Entry) error {
			if l := lifetimeOf(e); l.disappears != 0 && l.emptyAt() <= row.GetOverdueBy() {
				gone.Deleted = append(gone.Deleted, l.order)
			}
			if budget.Entries, budget.Bytes = budget.Entries-1, budget.Bytes-e.SizeVT(); budget.spent() {
				done.last, more = e.GetSeq(), true
				return actor.SkipRest
			}
			return nil
		})
		left = without(left, done)
	}
	o.out.Err = cmp.Or(o.out.Err, err)
	if len(gone.GetDeleted()) > 0 {
		o.mutate(&storepb.Mutation{Op: &storepb.Mutation_Progress{Progress: gone}})
	}
	if !sameRanges(left, row.GetOverdue()) {
		row.Overdue = left
		o.put(expiryRow, "", row)
	}
	return more
}

// withoutAwaited leaves out the orders that a member with a device has not acked.
func withoutAwaited(rows actor.Rows, b *branch, list []*storepb.Range) ([]*storepb.Range, error) {
	for _, user := range b.names() {
		for _, needed := range b.members[user].appendNeeded(nil, &b.log) {
			if ranges.Count(list, needed.first, needed.last) == 0 {
				continue
			}
			if waits, err := hasDevice(rows.Local(user)); err != nil {
				return nil, err
			} else if waits {
				list = without(list, needed)
			}
		}
	}
	return list, nil
}

// hasDevice reads a user's rows. It scans only for a user whose MailboxRow does not list the devices.
func hasDevice(user actor.Rows) (found bool, err error) {
	header, err := get[storepb.MailboxRow](user, mailbox.Mailbox, nil)
	if err != nil || header.GetHead() != 0 {
		return len(header.GetCursors()) > 0, err
	}
	err = user.Scan(byte(mailbox.Device), nil, nil, func(_, _ []byte) error {
		found = true
		return actor.SkipRest
	})
	return found, err
}

func without(list []*storepb.Range, part orders) []*storepb.Range {
	return slices.Concat(ranges.Within(list, 0, part.first-1), ranges.Within(list, part.last+1, math.MaxUint64))
}
