package group

import (
	"errors"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// EachMember visits the members in the rows of a group or channel, unless it is deleted.
func EachMember(rows actor.Rows, visit func(m *storepb.GroupMember, channel bool) error) error {
	row, err := core.Get[storepb.GroupRow](rows, core.GroupRow, nil)
	if row == nil || row.GetDeleted() {
		return err
	}
	return core.Scan(rows, core.MemberRow, nil, nil, func(_ []byte, m *storepb.GroupMemberRow) error {
		return visit(m.GetMember(), row.GetChannel())
	})
}

// beginEraAlone implements actor.Kind.BeginEra.
func beginEraAlone(ctx actor.Context, id string) (actor.Output, error) {
	return BeginEra(ctx, id, ctx.Rows, func(uint32) bool { return false })
}

// BeginEra moves a restored group or channel into ctx.Era. Nothing is left to transfer to the branches
// that BeginBranchEra has converted. The others keep their cursors, and follow by transfers.
func BeginEra(ctx actor.Context, id string, rows actor.Rows, converted func(shard uint32) bool) (actor.Output, error) {
	var l grouplog.Log
	var f fanout
	if err := errors.Join(l.Load(rows), f.load(rows)); err != nil {
		return actor.Output{}, err
	}
	o := &core.Output{ID: id, Ctx: ctx}
	l.SkipTo(o, ctx.Era.Floor())
	if len(f.cursors) > 0 {
		f.cursors = slices.DeleteFunc(f.cursors, func(c *cursor) bool { return c.until != 0 && converted(c.shard) })
		for _, c := range f.cursors {
			if converted(c.shard) {
				c.acked = l.Last
			}
		}
		f.save(o)
	}

	senders, err := dedup.ForgetSessions(id, rows)
	o.Mutations = append(o.Mutations, senders...)
	return o.Output, err
}

// BeginBranchEra moves a restored group's branch in one shard into ctx.Era. See [branch.BeginEra].
func BeginBranchEra(
	ctx actor.Context, id string, shard uint32, branchIn func(shard uint32) actor.Rows, rows actor.Rows,
) (actor.Output, error) {
	g, err := loadGroup(id, nil, rows, nil)
	if err != nil {
		return actor.Output{}, err
	}
	return branch.BeginEra(ctx, id, shard, branchIn, rows, g.members)
}
