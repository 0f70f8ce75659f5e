package group

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// IsBranch reports whether an actor is a branch, and of which group.
func IsBranch(id string) (group string, ok bool) { return strings.CutPrefix(id, branchPrefix) }

// EachMember visits the members in the rows of a group or channel, unless it is deleted.
func EachMember(rows actor.Rows, visit func(m *storepb.GroupMember, channel bool) error) error {
	row, err := get[storepb.GroupRow](rows, groupRow, nil)
	if row == nil || row.GetDeleted() {
		return err
	}
	return scan(rows, memberRow, nil, nil, func(_ []byte, m *storepb.GroupMemberRow) error { return visit(m.GetMember(), row.GetChannel()) })
}

// BeginEra moves a restored group or channel into ctx.Era. Each of its branches needs
// BeginBranchEra, after which nothing is left to transfer.
func BeginEra(ctx actor.Context, id string, rows actor.Rows) (actor.Output, error) {
	var l log
	var f fanout
	if err := errors.Join(l.load(rows), f.load(rows)); err != nil {
		return actor.Output{}, err
	}
	o := &output{id: id, ctx: ctx}
	l.skipTo(o, ctx.Era.Floor())
	if len(f.cursors) > 0 {
		f.cursors = slices.DeleteFunc(f.cursors, func(c *cursor) bool { return c.until != 0 })
		for _, c := range f.cursors {
			c.acked = l.last
		}
		f.save(o)
	}
	return o.out, nil
}

// BeginBranchEra moves a restored branch into ctx.Era, unless it is there already. The branch
// may have been captured before or after its group. It gets the entries that it lacks, keeps
// those that the group lacks, and ends with the group's members.
func BeginBranchEra(ctx actor.Context, id string, shard uint32, branchIn func(shard uint32) actor.Rows, groupRows actor.Rows) (actor.Output, error) {
	rows := branchIn(shard)
	b, err := loadBranch(BranchID(id), nil, rows)
	if err != nil || b.log.last >= ctx.Era.Floor() {
		return actor.Output{}, err
	}
	o := &output{id: b.id, ctx: ctx}
	var members []*storepb.GroupMember
	others := map[uint32]actor.Rows{}
	err = EachMember(groupRows, func(m *storepb.GroupMember, _ bool) error {
		if m.GetShard() == shard {
			members = append(members, m)
		} else {
			others[m.GetShard()] = branchIn(m.GetShard())
		}
		return nil
	})
	if err == nil {
		err = b.catchUp(o, shard, groupRows)
	}
	if err == nil && len(b.current) > 0 {
		err = b.copyLaterMessages(o, others)
	}
	for _, user := range b.current {
		account := b.members[user].row.GetAccount()
		if i := slices.IndexFunc(members, func(m *storepb.GroupMember) bool { return m.GetUser() == user && m.GetAccount() == account }); i >= 0 {
			members = slices.Delete(members, i, i+1)
		} else {
			b.endSpan(o, user, b.log.last)
		}
	}
	b.log.skipTo(o, ctx.Era.Floor())
	for _, m := range members {
		b.beginSpan(o, m, b.log.last)
	}
	err = errors.Join(err, b.resumeIfAhead(o, rows, groupRows))
	return o.out, err
}

// catchUp copies the entries that the shard's members need from the group's log.
func (b *branch) catchUp(o *output, shard uint32, groupRows actor.Rows) error {
	return readLog(groupRows, b.log.last, func(e *storepb.Entry) error {
		if e.GetEmptied() {
			return nil
		}
		if len(e.GetMessage().GetFormer()) > 0 {
			tellFormer(o, e, shard)
		}
		changes := changesMembers(e.GetGroupEvent(), shard)
		if len(b.current) == 0 && !changes {
			b.log.erase(o, e) // former members may still wait for the message
			return nil
		}
		b.log.skipTo(o, e.GetSeq()-1)
		b.noteTime(e)
		b.log.append(o, e)
		if changes {
			b.applyEvent(o, e.GetGroupEvent(), shard)
		}
		return nil
	})
}

// copyLaterMessages copies what only branches that were captured later have. It stops at an event
// or a missing entry, because that may have removed a member.
func (b *branch) copyLaterMessages(o *output, others map[uint32]actor.Rows) error {
	for more := true; more; {
		more = false
		for _, shard := range slices.Sorted(maps.Keys(others)) {
			e, err := ReadEntry(others[shard], b.log.last+1)
			if err != nil {
				return err
			}
			if e.GetMessage() != nil {
				b.noteTime(e)
				b.log.append(o, e)
				more = true
			}
		}
	}
	return nil
}

// skipTo leaves out the orders up to this one, and records them as a gap.
func (l *log) skipTo(o *output, order uint64) {
	if order <= l.last {
		return
	}
	gap := &storepb.Range{First: l.last + 1, Last: order}
	l.gaps, l.last = append(l.gaps, gap), order
	o.put(gapRow, string(mailbox.U64(gap.GetFirst())), gap)
	o.put(mailbox.Mailbox, "", &storepb.MailboxRow{LastSeq: l.last, LastTime: l.lastTime})
	if l.trimAt == 0 {
		l.head = order + 1
		o.put(mailbox.Head, "", &storepb.HeadRow{Head: l.head})
	}
}

// following returns the next order that is in no gap.
func (l *log) following(order uint64) uint64 {
	for _, gap := range l.gaps {
		if gap.GetFirst() == order+1 {
			order = gap.GetLast()
		}
	}
	return order + 1
}

// readGaps reads the gaps of a log that ends at last. It costs nothing without a restore.
func readGaps(rows actor.Rows, last uint64) (gaps []*storepb.Range, err error) {
	if last < actor.FirstEra.Floor() {
		return nil, nil
	}
	err = scan(rows, gapRow, nil, nil, func(_ []byte, gap *storepb.Range) error {
		gaps = append(gaps, gap)
		return nil
	})
	return gaps, err
}
