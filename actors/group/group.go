package group

import (
	"cmp"
	"errors"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/channel"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/hook"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// group is the core of a group or channel.
type group struct {
	id  string
	set *Settings

	// Stored.
	row          *storepb.GroupRow // nil if the group was never created
	invites      map[string]*storepb.GroupInviteRow
	banned       map[string]bool          // nil before the first ban
	senders      map[string]*dedup.Sender // loaded on demand
	deletedOrder uint64                   // of the prepared send's target: 0 for none, refusedOrder if that is not in the log
	log          grouplog.Log
	kept         history.Log // see past.go
	rewrites     rewrites

	// Stored, and empty in a channel.
	members  memberList
	readers  memberList // in place of members once the group is closed
	fanout   fanout
	progress progress

	// A channel is its own roster and publisher. In any other group they are members and fanout.
	channel   *channel.Channel // nil unless the group is a channel
	roster    roster
	publisher publisher

	// Volatile.
	receiptsAt uint64 // when to look for receipts that are owed, or 0
	budgetAt   uint64 // when the delivery budget is full again, in microseconds

	botsAskedFor *hook.Filter
	leaversAsked bool
	removals     removals
	remains      remains
}

// publisher takes the log towards the members: a group's fanout, or a channel.
type publisher interface {
	// Publish passes on the entry that was just appended.
	Publish(o *core.Output, e *storepb.Entry)
}

// step is one step of a group. The next step reuses it, so no effect may refer to it.
type step struct {
	*group
	output core.Output
}

func newGroup(id string, set *Settings) *group {
	g := &group{
		id: id, set: set, log: grouplog.Original(),
		invites:  map[string]*storepb.GroupInviteRow{},
		senders:  map[string]*dedup.Sender{},
		progress: progress{ahead: map[string]bool{}, reported: map[string]*storepb.Watermark{}},
	}
	g.roster, g.publisher = &g.members, &g.fanout
	return g
}

func loadGroup(id string, set *Settings, rows actor.Rows, followers []actor.Attachment) (*group, error) {
	g := newGroup(id, set)
	var err error
	if g.row, err = core.Get[storepb.GroupRow](rows, core.GroupRow, nil); err != nil || g.row == nil {
		return g, err
	}

	err = errors.Join(g.log.Load(rows), g.kept.Load(rows), loadBans(g, rows), g.loadInvites(rows))
	g.removals.stale = g.log.Last
	if g.row.GetChannel() {
		g.useChannel()
		return g, errors.Join(err, g.channel.Load(rows, followers))
	}

	list := &g.members
	if g.row.GetClosed() {
		list = &g.readers
	}
	err = errors.Join(err, g.fanout.load(rows), list.load(rows), g.loadProgress(rows))
	g.fanout.resume(g.log.Last)
	if len(g.row.GetLeavers()) > 0 {
		g.receiptsAt = core.AtOnce // a restore may have lost the question
	}
	return g, err
}

// Prepare implements actor.Core.
func (g *group) Prepare(in actor.Input, rows actor.Rows) error {
	if g.channel != nil {
		if err := g.channel.Prepare(in, rows, g.usersOf(in)); err != nil {
			return err
		}
	}
	switch m := in.(type) {
	case *nodepb.Send:
		return g.loadSender(m, rows)
	case *nodepb.Ask:
		if m.GetSend() != nil {
			return g.loadSender(m.GetSend(), rows)
		}
	case actor.Tick:
		return g.log.PrepareTrim(rows, m.Expiry)
	}
	return nil
}

// Step implements actor.Core.
func (g *group) Step(ctx actor.Context, in actor.Input) actor.Output {
	t := actor.Reuse[step](ctx.Scratch)
	t.group = g
	t.output.Begin(g.id, ctx)
	g.kept.Settle(&t.output.Ctx)
	switch m := in.(type) {
	case *nodepb.Send:
		t.send(m, nil)
	case *nodepb.Ask:
		t.request(m)
	case *nodepb.Typing:
		t.typing(m)
	case *nodepb.ReadChannel:
		t.readChannel(m)
	case *nodepb.FollowChannel:
		t.channel.Follow(&t.output, m)
	case *nodepb.Unpark:
		t.channel.Unfollow(m.GetOrigin().GetConn())
	case actor.Relayed:
		t.takeStep(m.Step)
	case actor.Resume:
		t.resume()
	case actor.Tick:
		t.tick()
	}
	t.removals.answer(t)
	t.group = nil // the scratch outlives the activation
	if err := t.output.Err; err != nil {
		return actor.Output{Err: err}
	}
	return t.output.Output
}

func (t *step) takeStep(m *storepb.Step) {
	switch b := m.GetBody().(type) {
	case *storepb.Step_FanoutAck:
		t.fanout.acked(&t.output, b.FanoutAck, t.log.Last)
	case *storepb.Step_GroupProgress:
		t.takeProgress(b.GroupProgress)
	case *storepb.Step_DevicesChanged:
		if report, ok := m.StatusNote(); ok {
			t.takeStatus(report.From, report.Account, report.Status)
		} else {
			t.devicesChanged(m.DeviceChange())
		}
	case *storepb.Step_AccountDeleted:
		user, account := b.AccountDeleted.GetUser(), b.AccountDeleted.GetAccount()
		if m := t.memberOf(user, account); m != nil {
			t.leave(m, user, eraseHistory)
		}
		removeReader(t, t.reader(user, account))
	}
}

// resume makes every wait end now or soon, since the clock may have been set back.
func (t *step) resume() {
	t.receiptsAt = 0
	t.receiptsSoon()
	t.fanout.hurry()
	t.remains.emptyAt = 0
	t.progress.saveAt = min(t.progress.saveAt, core.AtOnce)
	t.channel.Resume()
}

func (t *step) tick() {
	o := &t.output
	o.Lazy = true
	t.fanout.tick(o, t.log.Last)
	t.past().change((*history.Writer).Expire)
	endClosed(t)
	t.rewrites.expire(t)

	if core.Due(t.receiptsAt, o.Ctx.Now) {
		t.sendReceipts()
	}
	if core.Due(t.progress.saveAt, o.Ctx.Now) {
		t.saveProgress()
		t.confirmProgress()
	}

	// An entry stays until every branch has it.
	if t.log.TrimPrepared() {
		t.fanout.save(o)
	}
	t.log.TrimExpired(o, t.fanout.lowest(t.log.Last))

	t.channel.Tick(o)
	t.remains.tick(t)
	if t.erasable() {
		t.log.Trim(o, t.log.Last)
	}
}

// erasable reports whether the group is deleted, and only its log is left to delete.
func (g *group) erasable() bool {
	if !g.row.GetDeleted() || g.row.GetRemains() != nil {
		return false
	}
	branchesDone := len(g.fanout.cursors) == 0 && g.fanout.saveAt == 0
	return branchesDone && g.log.Head <= g.log.Last
}

// Deadline implements actor.Core.
func (g *group) Deadline() uint64 {
	switch {
	case g.erasable():
		return core.AtOnce
	case g.channel.Erasing():
		return g.channel.Deadline()
	}
	return core.Earliest(
		g.workDeadline(),
		g.log.Deadline(), g.kept.Deadline(), dedup.RewritesDue(g.row.GetRewrites()), g.remains.deadline(g),
	)
}

// ClockDeadline implements actor.Punctual.
func (g *group) ClockDeadline() uint64 {
	if g.channel.Erasing() || emptying(g) {
		return g.Deadline()
	}
	return core.Earliest(g.workDeadline(), g.kept.Deadline())
}

// workDeadline is the first deadline of the work for which the actor stays active, or 0.
func (g *group) workDeadline() uint64 {
	return core.Earliest(g.fanout.deadline(), g.receiptsAt, g.progress.saveAt, g.removals.deadline(), g.channel.Deadline())
}

// Idle implements actor.Core.
func (g *group) Idle() bool {
	deleting := g.kept.Deadline() == core.AtOnce || g.erasable() || emptying(g)
	return g.workDeadline() == 0 && !deleting
}

// Empty implements actor.Core.
func (g *group) Empty() bool { return g.row == nil }

// Attachments implements actor.Core. They are the gateways that wait for a channel's next update.
func (g *group) Attachments() []actor.Attachment { return g.channel.Followers() }

func (g *group) exists() bool { return g.row != nil && !g.row.GetDeleted() }

// next returns an entry with the next order, which expires after ttl milliseconds (0:
// the longest time), and its time, which is later than after.
func (t *step) next(ttl, after uint64) (e *storepb.Entry, time uint64) {
	if t.channel != nil {
		t.channel.SkipOrders(&t.output)
	}
	now, longest := t.output.Ctx.Now, core.Millis(t.set.current().TimeToLive)
	e = &storepb.Entry{Seq: t.log.Last + 1, Expires: now + min(cmp.Or(ttl, longest), longest), OwnTtl: t.output.Ctx.OwnTTL(ttl, longest)}
	return e, t.log.NextTime(now, after)
}

// event appends an event to the log, and returns its order.
func (t *step) event(
	by string, change storepb.GroupEvent_Change, settings *storepb.GroupSettings, members ...*storepb.GroupMember,
) uint64 {
	e, time := t.next(0, 0)
	e.Body = &storepb.Entry_GroupEvent{GroupEvent: &storepb.GroupEvent{
		Group: t.id, Order: e.GetSeq(), Time: time, By: by, Change: change,
		Settings: settings, Members: members, Channel: t.channel != nil, Closed: t.row.GetClosed(),
	}}
	t.tellUnencrypted(&t.output.Ctx, e.GetGroupEvent())

	t.log.Append(&t.output, e)
	t.past().keepEvent(e)
	t.raiseChange(e.GetGroupEvent())
	t.publisher.Publish(&t.output, e)
	return e.GetSeq()
}
