package branch

import (
	"errors"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/internal/small"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	// offerSize is the most members to which a branch makes an Offer. It costs each a further step,
	// and saves the shard one commit.
	offerSize = 8
	// keptSpans is how many memberships of one account a branch remembers. A user who
	// leaves and returns more often while its mailbox is full misses the messages of the earliest.
	keptSpans = 64
)

// branch is the core of a group's copy in one shard.
type branch struct {
	id, group string
	shardOf   func(id string) uint32

	log     grouplog.Log
	members small.Map[string, *member] // current, and former ones that still need entries

	// Volatile.
	current    []string // names of the current members, sorted; replaced, never changed
	audience   audience // current, divided
	refreshed  bool     // the members' watermarks have been read
	reportAt   uint64   // when to report progress and trim, or 0
	repeatAt   uint64   // when to repeat reports that are not confirmed, or 0
	reportedAt uint64   // when the last report was made
	stepped    bool
	holes      map[uint64]uint64 // the last order deleted in each hole, by the order before that hole
}

type member struct {
	row      *storepb.BranchMemberRow
	progress Watermark
	reportAt uint64 // from when on reports include progress; 0 once the group is sure to have it

	// Of a former member: whether its account has been read since its last progress, and was gone.
	checked, deleted bool
}

// open returns the span of a current member, or nil.
func (m *member) open() *storepb.Range {
	if spans := m.row.GetSpans(); len(spans) > 0 && spans[len(spans)-1].GetLast() == 0 {
		return spans[len(spans)-1]
	}
	return nil
}

// spanAfter returns the first span that has orders after this one, or nil.
func (m *member) spanAfter(order uint64) *storepb.Range {
	for _, span := range m.row.GetSpans() {
		if span.GetLast() == 0 || span.GetLast() > order {
			return span
		}
	}
	return nil
}

// Load returns the core of a branch. shardOf gives the shard of its group.
func Load(id string, shardOf func(id string) uint32, rows actor.Rows) (actor.Core, error) {
	return load(id, shardOf, rows)
}

func load(id string, shardOf func(id string) uint32, rows actor.Rows) (*branch, error) {
	b := &branch{id: id, group: strings.TrimPrefix(id, Prefix), shardOf: shardOf}
	err := errors.Join(
		b.log.Load(rows),
		core.Scan(rows, core.MemberRow, nil, nil, func(user []byte, row *storepb.BranchMemberRow) error {
			b.members.Set(string(user), &member{row: row})
			return nil
		}),
	)
	b.listCurrent()
	return b, err
}

// readWatermark reads a member's durable progress in a group, from the member's rows.
// A member whose row is damaged has no progress, so the branch keeps its entries.
func readWatermark(theirs actor.Rows, group string) (w Watermark, found bool, err error) {
	var row storepb.Watermark
	if found, err = core.Decode(theirs, mailbox.Watermark, mailbox.Peer(group), row.UnmarshalVT); !found {
		return Watermark{}, false, actor.Blame(theirs, err)
	}
	return WatermarkOf(&row), true, nil
}

func (b *branch) hasFormer() bool { return b.members.Len() > len(b.current) }

// names lists the current and former members, sorted. The caller must not change the list.
func (b *branch) names() []string {
	if !b.hasFormer() {
		return b.current
	}
	return slices.Sorted(b.members.Keys)
}

func (b *branch) listCurrent() {
	b.current = make([]string, 0, b.members.Len())
	for user, m := range b.members.All {
		if m.open() != nil {
			b.current = append(b.current, user)
		}
	}
	slices.Sort(b.current)
	b.divideMembers()
}

// Prepare implements actor.Core.
func (b *branch) Prepare(in actor.Input, rows actor.Rows) error {
	if err := b.refresh(rows); err != nil {
		return err
	}
	if tick, ok := in.(actor.Tick); ok {
		return errors.Join(b.findDeleted(rows), b.readReprieve(rows, tick.Expiry), b.log.PrepareTrim(rows, tick.Expiry))
	}
	return nil
}

// refresh reads the members' watermarks once for each activation, since a Progress may have been
// lost with an earlier one.
func (b *branch) refresh(rows actor.Rows) error {
	if b.refreshed {
		return nil
	}
	for user, m := range b.members.All {
		theirs := rows.Local(user)
		if theirs == nil {
			return nil // the Prepare of the first step has them
		}
		w, found, err := readWatermark(theirs, b.group)
		if err != nil {
			return err
		}
		if m.progress = w; found {
			m.reportAt = core.AtOnce
		}
	}
	b.refreshed = true
	b.divideMembers()
	return nil
}

// findDeleted marks the former members whose accounts are gone. They will never report what they have.
func (b *branch) findDeleted(rows actor.Rows) error {
	if !b.hasFormer() || rows.Local(b.id) == nil {
		return nil
	}
	for user, m := range b.members.All {
		if !m.checked && m.open() == nil {
			theirs := rows.Local(user)
			account, err := core.Get[storepb.AccountRow](theirs, mailbox.Account, nil)
			if actor.Blame(theirs, err) != nil {
				return err
			}
			m.checked, m.deleted = true, err == nil && account.GetCreated() != m.row.GetAccount()
		}
	}
	return nil
}

// readReprieve makes the log keep its entries for the members that are or were quarantined.
func (b *branch) readReprieve(rows actor.Rows, expiry uint64) error {
	if !core.Due(b.log.Deadline(), expiry) {
		return nil
	}
	b.log.Reprieve = 0
	for user := range b.members.Keys {
		until, err := actor.ReprieveOf(rows, user, expiry)
		if err != nil {
			return err
		}
		b.log.Reprieve = max(b.log.Reprieve, until)
	}
	return nil
}

// Reads implements actor.Prefetcher for the watermarks that Prepare reads.
func (b *branch) Reads(actor.Input) actor.Reads {
	if b.refreshed {
		return actor.Reads{}
	}
	users, key := b.current, mailbox.Peer(b.group)
	return actor.Reads{Run: func(rows actor.Rows) error {
		for _, user := range users {
			if _, _, err := rows.Local(user).Get(byte(mailbox.Watermark), key); err != nil {
				return err
			}
		}
		return nil
	}}
}

// Step implements actor.Core.
func (b *branch) Step(ctx actor.Context, in actor.Input) actor.Output {
	o := actor.Reuse[core.Output](ctx.Scratch)
	o.Begin(b.id, ctx)
	if !b.stepped {
		b.stepped, b.reportAt = true, ctx.Now+core.Millis(firstReportDelay)
	}

	switch m := in.(type) {
	case Progress:
		b.takeProgress(o, m)
	case LoggedOut:
		b.reportSoon(o)
	case EraseWaiting:
		b.eraseWaiting(o, m.Ask)
	case actor.Relayed:
		b.takeStep(o, m.Step)
	case actor.Resume:
		b.reportAt = core.AtOnce
		for _, m := range b.members.All {
			m.reportAt = min(m.reportAt, core.AtOnce) // the clock may have been set back
		}
		b.wake(o, Wake{Group: b.group}) // a Push may have been lost with the term
		b.wakeMentioned(o, b.log.Head-1)
		b.wakeConnected(o)
	case actor.Tick:
		o.Lazy = true
		b.log.TrimExpired(o, b.log.Last)
		b.report(o)
		b.trimDone(o)
	}
	return o.Output
}

// takeStep takes a step from the group.
func (b *branch) takeStep(o *core.Output, step *storepb.Step) {
	switch {
	case step.GetGroupTyping() != nil:
		o.Effect(actor.Broadcast{To: b.current, Input: Typing{Group: b.group, Typing: step.GetGroupTyping()}})
	case step.GetFanout() != nil:
		b.store(o, step.GetFanout())
	case step.GetGroupProgress() != nil:
		b.confirmed(step.GetGroupProgress())
	}
}

// trimDone deletes the entries that no member needs any more, and the former members
// that need none.
func (b *branch) trimDone(o *core.Output) {
	floor := b.log.Last
	for _, user := range b.names() {
		m := b.members.Get(user)
		done := max(m.progress.Done, b.log.Head-1)
		unfinished := m.spanAfter(done)
		if unfinished == nil || m.deleted {
			b.members.Delete(user)
			o.Put(core.MemberRow, user, nil)
			continue
		}
		floor = min(floor, max(done, unfinished.GetFirst()-1))
	}

	// Each of these is bounded. The next runs only once the one before has nothing left.
	if more := b.log.Trim(o, floor) || b.trimHoles(o) || b.trimOverdue(o); more {
		b.reportSoon(o)
	}
}

// Deadline implements actor.Core.
func (b *branch) Deadline() uint64 { return core.Earliest(b.ClockDeadline(), b.log.Deadline()) }

// ClockDeadline implements actor.Punctual.
func (b *branch) ClockDeadline() uint64 { return core.Earliest(b.reportAt, b.repeatAt) }

// Idle implements actor.Core.
func (b *branch) Idle() bool { return b.reportAt == 0 && b.repeatAt == 0 }

// Empty implements actor.Core.
func (b *branch) Empty() bool { return b.members.Len() == 0 }

// Attachments implements actor.Core. Sessions attach to users only.
func (b *branch) Attachments() []actor.Attachment { return nil }
