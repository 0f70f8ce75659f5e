package branch

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// store appends the entries of a transfer that are new, and pushes each run of messages
// to the members who are in the group at that point.
func (b *branch) store(o *core.Output, f *storepb.Fanout) {
	entries := renewed(f.GetEntries(), o.Ctx.Expiry)
	before, mentions := b.log.Last, false
	run := Push{Group: b.group}
	endRun := func() {
		if len(run.Entries) > 0 {
			b.push(o, run)
		}
		run.Entries = nil
	}
	extendRun := func(i int) {
		if run.Entries == nil {
			run.Entries = entries[i : i+1 : i+1] // most runs have one entry, and need no list of their own
		} else {
			run.Entries = append(run.Entries, entries[i])
		}
	}

	if len(entries) == 0 {
		b.log.SkipTo(o, o.Ctx.Era.Floor()) // a branch that a restore has skipped has caught up
	}
	for i, e := range entries {
		if e.GetSeq() <= b.log.Last {
			continue
		}
		changes := changesMembers(e.GetGroupEvent(), f.GetShard())
		tellsFormer := len(e.GetMessage().GetFormer()) > 0
		if needsOutbox := changes || tellsFormer; needsOutbox && o.Ctx.OutboxFull {
			break // the group repeats the rest
		}

		if leavesEra := b.log.Last != 0 && !actor.SameEra(b.log.Last, e.GetSeq()); leavesEra {
			endRun()
			b.log.SkipTo(o, e.GetSeq()-1)
		}
		if changes {
			endRun()
			b.append(o, e)
			b.applyEvent(o, e.GetGroupEvent(), f.GetShard())
			extendRun(i)
			continue
		}

		if tellsFormer {
			tellFormer(o, e, f.GetShard())
		}
		if e.GetSeq() != b.log.Last+1 {
			endRun() // the entries between were removed
		}
		if len(b.current) == 0 {
			b.reportSoon(o) // no member's progress will have the entry trimmed
		}
		b.append(o, e)
		extendRun(i)
		mentions = b.noteMentions(o, e) || mentions
	}

	small := len(b.current) > 0 && len(b.current) <= offerSize
	onlyRun := len(run.Entries) > 0 && len(o.Effects) == 0 // so no member has changed
	if small && onlyRun {
		o.Lazy = true // the batch waits for members that are loading
		b.push(o, Offer{run})
	}
	endRun()
	if mentions {
		b.wakeMentioned(o, before)
	}

	o.Effect(actor.Post{Shard: b.shardOf(b.group), Step: b.ackStep(f.GetShard())})
}

// renewed applies grouplog.Renewed to a list, which other branches may share.
func renewed(shared []*storepb.Entry, expiry uint64) []*storepb.Entry {
	entries := shared
	for i, e := range shared {
		if later := grouplog.Renewed(e, expiry); later != e {
			entries = slices.Clone(entries)
			entries[i] = later
		}
	}
	return entries
}

// ackStep tells the group how much of the log the branch has, in one allocation.
func (b *branch) ackStep(shard uint32) *storepb.Step {
	var x struct {
		step storepb.Step
		body storepb.Step_FanoutAck
		ack  storepb.FanoutAck
	}
	x.step.To, x.step.Body, x.body.FanoutAck = b.group, &x.body, &x.ack
	x.ack.Shard, x.ack.Order = shard, b.log.Last
	return &x.step
}

// append stores an entry, and keeps the time that ReadStanding returns.
func (b *branch) append(o *core.Output, e *storepb.Entry) {
	if m := e.GetMessage(); !grouplog.IsControl(m) {
		b.log.LastTime = max(actor.Plausible(o.Ctx.Now, b.log.LastTime), m.GetTime(), e.GetGroupEvent().GetTime())
	}
	b.log.Append(o, e)
}

// changesMembers reports whether an event, which may be nil, adds or removes a member in a shard.
func changesMembers(e *storepb.GroupEvent, shard uint32) bool {
	switch e.GetChange() {
	case storepb.GroupEvent_CREATED, storepb.GroupEvent_ADDED, storepb.GroupEvent_REMOVED:
		return slices.ContainsFunc(e.GetMembers(), func(m *storepb.GroupMember) bool { return m.GetShard() == shard })
	}
	return e.GetChange() == storepb.GroupEvent_DELETED
}

// applyEvent opens and closes the spans of this shard's members.
func (b *branch) applyEvent(o *core.Output, e *storepb.GroupEvent, shard uint32) {
	if e.GetChange() == storepb.GroupEvent_DELETED {
		for _, user := range b.current {
			b.endSpan(o, user, e.GetOrder(), e.GetClosed())
		}
	}
	for _, m := range e.GetMembers() {
		switch {
		case m.GetShard() != shard:
		case e.GetChange() == storepb.GroupEvent_REMOVED:
			b.endSpan(o, m.GetUser(), e.GetOrder(), false)
		default:
			b.beginSpan(o, m, e.GetOrder(), e.GetUnencryptedEra())
		}
	}
	b.listCurrent()
	b.reportSoon(o)
}

func (b *branch) beginSpan(o *core.Output, who *storepb.GroupMember, order uint64, unencryptedEra uint32) {
	m := b.members.Get(who.GetUser())
	if m == nil || m.row.GetAccount() != who.GetAccount() {
		m = &member{row: &storepb.BranchMemberRow{Account: who.GetAccount()}}
		b.members.Set(who.GetUser(), m)
	}
	m.row.Spans = core.AppendLatest(m.row.Spans, &storepb.Range{First: order}, keptSpans)
	b.saveMember(o, who.GetUser(), &storepb.MembershipChange{UnencryptedEra: unencryptedEra})
}

func (b *branch) endSpan(o *core.Output, user string, order uint64, closed bool) {
	// A restore may replay a removal whose addition has expired.
	if m := b.members.Get(user); m != nil && m.open() != nil {
		m.open().Last, m.checked = order, false
		b.saveMember(o, user, &storepb.MembershipChange{Until: order, Closed: closed})
	}
}

// saveMember stores a member's spans, and tells the user that it joined or left. It completes the change.
func (b *branch) saveMember(o *core.Output, user string, change *storepb.MembershipChange) {
	row := b.members.Get(user).row
	o.Put(core.MemberRow, user, row)
	change.Group, change.Account = b.group, row.GetAccount()
	o.Effect(actor.Relay{Step: &storepb.Step{To: user, Body: &storepb.Step_MembershipChange{MembershipChange: change}}})
}
