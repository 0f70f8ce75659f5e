package group

import (
	"unicode/utf8"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// forcedDeletion is the actor.Deletion of a quarantined group or channel. It deletes the log at once, and then tells
// the members as any deletion does. It ignores the errors of reads, because the host sees those of the store.
type forcedDeletion struct{ set *Settings }

func (forcedDeletion) Asked(ask *nodepb.Ask) bool {
	return ask.GetGroup().GetDelete() != nil && ask.GetServer() && ask.GetAsker() == ""
}

// begin starts a step of a group that has no members and an empty log.
func (f forcedDeletion) begin(ctx actor.Context, id string) *step {
	stored, _ := core.Get[storepb.GroupRow](ctx.Rows, core.GroupRow, nil)
	_, countsSubscribers, _ := ctx.Rows.Get(byte(core.ChannelRow), nil)
	counters, _ := grouplog.ReadCounters(ctx.Rows)

	g := newGroup(id, f.set)
	g.row = &storepb.GroupRow{Key: stored.GetKey(), Channel: stored.GetChannel() || countsSubscribers}
	g.log.Last, g.log.LastTime = max(counters.GetLastSeq(), ctx.Era.Floor()), counters.GetLastTime()
	if g.row.GetChannel() {
		g.useChannel()
	}
	return &step{group: g, output: core.Output{ID: id, Ctx: ctx}}
}

func (f forcedDeletion) Row(ctx actor.Context, id string, row actor.Row) (keep bool, out actor.Output) {
	switch mailbox.Kind(row.Kind) {
	case core.GroupRow, core.ChannelRow, core.FanoutRow, mailbox.Mailbox:
		return true, out // for Finish
	case core.MemberRow:
		t, m := f.begin(ctx, id), salvageMember(row.Suffix, row.Value)
		if m != nil && t.channel != nil {
			t.channel.Notify(&t.output, "", storepb.GroupEvent_DELETED, m.GetMember())
		}
		return m != nil && t.channel == nil, t.output.Output
	}
	return false, out
}

// salvageMember returns what a deletion needs of a member's row, or nil if its key names no user.
func salvageMember(user, value []byte) *storepb.GroupMemberRow {
	if len(user) == 0 || !utf8.Valid(user) {
		return nil
	}
	var stored storepb.GroupMemberRow
	_ = stored.UnmarshalVT(value)
	return &storepb.GroupMemberRow{Member: &storepb.GroupMember{User: string(user), Account: stored.GetMember().GetAccount()}}
}

func (f forcedDeletion) Finish(ctx actor.Context, id string) actor.Output {
	t := f.begin(ctx, id)
	var stored fanout
	_ = stored.load(ctx.Rows)
	for _, c := range stored.cursors {
		t.log.Last = max(t.log.Last, c.acked) // a branch ignores the orders that it has
	}

	for _, c := range stored.cursors {
		t.fanout.include(c.shard, t.log.Last)
	}
	_ = ctx.Rows.Scan(byte(core.MemberRow), nil, nil, func(user, value []byte) error {
		t.members = append(t.members, salvageMember(user, value))
		t.fanout.include(f.set.ShardOf(string(user)), t.log.Last)
		return nil
	})

	t.log.Head = t.log.Last + 1
	t.output.Put(mailbox.Head, "", &storepb.HeadRow{Head: t.log.Head})
	if t.channel != nil {
		t.output.Put(core.ChannelRow, "", &storepb.ChannelRow{})
	}
	t.delete("", eraseHistory)
	return t.output.Output
}
