package branch

import (
	"errors"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// BeginEra moves a restored branch into ctx.Era, unless it is there already. The branch
// may have been captured before or after its group. It gets the entries that it lacks, keeps
// those that the group lacks, and ends with the group's members, which are given for all shards.
func BeginEra(
	ctx actor.Context, group string, shard uint32, branchIn func(shard uint32) actor.Rows,
	groupRows actor.Rows, members []*storepb.GroupMemberRow,
) (actor.Output, error) {
	rows := branchIn(shard)
	b, err := load(ID(group), nil, rows)
	if err != nil || b.log.Last >= ctx.Era.Floor() {
		return actor.Output{}, err
	}

	var here []*storepb.GroupMember
	others := map[uint32]actor.Rows{}
	for _, row := range members {
		if m := row.GetMember(); m.GetShard() == shard {
			here = append(here, m)
		} else {
			others[m.GetShard()] = branchIn(m.GetShard())
		}
	}

	o := &core.Output{ID: b.id, Ctx: ctx}
	err = b.catchUp(o, shard, groupRows)
	if err == nil && len(b.current) > 0 {
		err = b.copyLaterMessages(o, others)
	}

	missing := b.keepOnly(o, here)
	b.log.SkipTo(o, ctx.Era.Floor())
	for _, m := range missing {
		b.beginSpan(o, m, b.log.Last, 0)
	}

	err = errors.Join(err, b.resumeIfAhead(o, rows, members))
	return o.Output, err
}

// keepOnly ends the spans of all but these members. It returns those of them that have no open span.
func (b *branch) keepOnly(o *core.Output, members []*storepb.GroupMember) (missing []*storepb.GroupMember) {
	for _, user := range b.current {
		account := b.members.Get(user).row.GetAccount()
		i := slices.IndexFunc(members, func(m *storepb.GroupMember) bool {
			return m.GetUser() == user && m.GetAccount() == account
		})
		if i < 0 {
			b.endSpan(o, user, b.log.Last, false)
		} else {
			members = slices.Delete(members, i, i+1)
		}
	}
	return members
}

// catchUp copies the entries that the shard's members need from the group's log.
func (b *branch) catchUp(o *core.Output, shard uint32, groupRows actor.Rows) error {
	return grouplog.ReadAfter(groupRows, b.log.Last, func(e *storepb.Entry) error {
		if e.GetEmptied() {
			return nil
		}
		if len(e.GetMessage().GetFormer()) > 0 {
			tellFormer(o, e, shard)
		}
		changes := changesMembers(e.GetGroupEvent(), shard)
		if len(b.current) == 0 && !changes {
			b.log.Erase(o, e) // former members may still wait for the message
			return nil
		}
		b.log.SkipTo(o, e.GetSeq()-1)
		b.append(o, grouplog.Renewed(e, o.Ctx.Expiry))
		if changes {
			b.applyEvent(o, e.GetGroupEvent(), shard)
		}
		return nil
	})
}

// copyLaterMessages copies what only branches that were captured later have. It stops at an event
// or a missing entry, because that may have removed a member.
func (b *branch) copyLaterMessages(o *core.Output, others map[uint32]actor.Rows) error {
	for more := true; more; {
		more = false
		for _, shard := range slices.Sorted(maps.Keys(others)) {
			e, err := grouplog.ReadEntry(others[shard], b.log.Last+1)
			if err != nil {
				return err
			}
			if e.GetMessage() != nil {
				b.append(o, e)
				more = true
			}
		}
	}
	return nil
}

// resumeIfAhead puts a restored branch on its shard's list of actors to resume, if the group was
// captured before it had stored one of the members' watermarks.
func (b *branch) resumeIfAhead(o *core.Output, rows actor.Rows, members []*storepb.GroupMemberRow) error {
	stored := map[string]*storepb.Watermark{}
	for _, m := range members {
		stored[m.GetMember().GetUser()] = m.GetProgress()
	}
	b.listCurrent()
	for _, user := range b.current {
		w, _, err := readWatermark(rows.Local(user), b.group)
		if err != nil {
			return err
		}
		if known := stored[user]; w.Delivered > known.GetDelivered() || w.Read > known.GetRead() {
			row := &storepb.Row{Key: append([]byte{byte(mailbox.Resume)}, b.id...), Value: []byte{}}
			o.Mutations = append(o.Mutations, &storepb.Mutation{Op: &storepb.Mutation_Row{Row: row}})
			break
		}
	}
	return nil
}
