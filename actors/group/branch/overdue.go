package branch

import (
	"math"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A member without a device acks nothing, so its branch keeps the log for a device that may come. That
// device has no use for a message that has disappeared. Passes of expiry list such entries as overdue,
// and this file deletes them once no device waits. By then a member without a device has dropped its
// reference, grouplog.TrimMargin earlier. To one that reads the branch later, they are like expired entries.

// LoggedOut is the input that tells a branch that a member has lost its last device.
type LoggedOut struct{}

// Traits implements actor.Input.
func (LoggedOut) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// Timed reports whether a branch has had an entry that disappears. No other needs LoggedOut.
func Timed(rows actor.Rows) (bool, error) {
	row, err := core.Get[storepb.LogExpiryRow](rows, core.ExpiryRow, nil)
	return row.GetTimed(), err
}

// trimOverdue deletes overdue entries that no device waits for. It reports whether more may be left to delete.
func (b *branch) trimOverdue(o *core.Output) (more bool) {
	if len(b.log.Overdue()) == 0 {
		return false
	}
	if o.Ctx.Rows.Local(b.id) == nil {
		return true // this step cannot read the members' devices
	}

	left := ranges.Within(b.log.Overdue(), b.log.Head, b.log.Last)
	free, err := b.withoutAwaited(o.Ctx.Rows, left)

	var gone []uint64
	budget := grouplog.StepBudget()
	for i := 0; i < len(free) && err == nil && !more; i++ {
		done := orders{free[i].GetFirst(), free[i].GetLast()}
		err = grouplog.ReadRange(o.Ctx.Rows, done.first-1, done.last, func(e *storepb.Entry) error {
			if b.log.IsOverdue(e) {
				gone = append(gone, e.GetSeq())
			}
			budget.Spend(e)
			if budget.Spent() {
				done.last, more = e.GetSeq(), true
				return actor.SkipRest
			}
			return nil
		})
		left = without(left, done)
	}
	o.Fail(err)

	b.log.Delete(o, gone)
	if !ranges.Equal(left, b.log.Overdue()) {
		b.log.SetOverdue(o, left)
	}
	return more
}

// withoutAwaited leaves out the orders that a member with a device has not acked.
func (b *branch) withoutAwaited(rows actor.Rows, list []*storepb.Range) ([]*storepb.Range, error) {
	for _, user := range b.names() {
		for _, needed := range b.members.Get(user).appendNeeded(nil, &b.log) {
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
	header, err := core.Get[storepb.MailboxRow](user, mailbox.Mailbox, nil)
	if err != nil {
		return true, actor.Blame(user, err)
	}
	if header.GetHead() != 0 {
		return len(header.GetCursors()) > 0, nil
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
