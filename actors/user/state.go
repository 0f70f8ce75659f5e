package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/invariant"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// State is one user: the account, and the parts that own the rest. Each part reaches the others
// through its field u. Check verifies these invariants:
//
//  1. The index is sorted by seq, without repeats, and every seq in it is between head
//     and lastSeq. Its sums match its items and the unread summary.
//  2. The devices are sorted by number. A cursor is between the device's start and lastSeq.
//  3. open of a loaded conversation is sorted, and holds exactly the orders of that
//     peer's indexed messages that no device has acked, after the summary's first.
type State struct {
	*step // nil between steps

	id       string
	kind     *kind
	settings Settings
	account  *storepb.AccountRow // nil if the name was never registered
	deadline uint64              // see schedule
	agesAt   uint64              // the same for what expires by age, which a gap in time delays
	reprieve uint64              // actor.ReprieveOf, as last read
	noRows   bool                // the store had no row at load
	stepped  bool                // a step has run

	rows     table.Cache
	header   header
	index    index
	summary  summary
	quota    quota
	devices  devices
	sessions sessions
	answers  answers
	polls    polls
	acks     acks
	convs    conversations
	inbox    groupInbox
	push     notifier
	history  history.Log

	rewrites   *dedup.Rewrites // nil until it is needed
	lateTimers []*lateTimer
	departure  *departure

	joinedAhead *joinedPage // everJoined's first page, which Prepare reads in advance; used only in the first step
}

func newState(id string, k *kind) *State {
	u := &State{id: id, kind: k, settings: k.settings}
	u.index = index{u: u, head: 1}
	u.convs = conversations{u: u}
	u.quota.u, u.devices.u, u.sessions.u, u.answers.u = u, u, u, u
	u.polls.u, u.acks.u, u.inbox.u, u.push.u = u, u, u, u
	u.header.u, u.summary.u = u, u
	u.inbox.changed = u.inbox.inline[:0]
	u.rows.Writer = tableWriter{u}
	return u
}

// exists reports whether the user is registered and not deleted.
func (u *State) exists() bool {
	return u.account != nil && (len(u.devices.list) > 0 || !u.account.GetDeleted())
}

// Deadline implements actor.Core.
func (u *State) Deadline() uint64 {
	if u.agesAt == 0 {
		return u.ClockDeadline()
	}
	return earliest(max(u.agesAt, u.reprieve), u.ClockDeadline())
}

// ClockDeadline implements actor.Punctual.
func (u *State) ClockDeadline() uint64 {
	if u.inbox.catchingUp() {
		return 1 // at once
	}
	stored := earliest(u.deadline, u.history.Deadline())
	return earliest(earliest(stored, u.push.deadline()), earliest(u.answers.deadline(), u.convs.noticeDeadline()))
}

// earliest returns the lower of two times, of which 0 means never.
func earliest(a, b uint64) uint64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// Idle implements actor.Core.
func (u *State) Idle() bool {
	owesAnswer := len(u.answers.pending) > 0 || u.departure != nil
	hasWork := u.acks.retry != 0 || u.inbox.catchingUp() || len(u.lateTimers) > 0
	return !owesAnswer && !hasWork && u.push.deadline() == 0 && u.convs.noticeDeadline() == 0
}

// Empty implements actor.Core.
func (u *State) Empty() bool {
	return u.account == nil && u.index.lastSeq == 0 && len(u.devices.list) == 0
}

// Attachments implements actor.Core. It includes the sessions that are closing.
func (u *State) Attachments() []actor.Attachment {
	a := u.devices.inline.attachments[:0]
	for _, d := range u.devices.list {
		if d.attached() {
			a = append(a, d.att)
			a[len(a)-1].CaughtUp = u.sessions.caughtUp(d)
		}
		if d.next.Conn != 0 {
			a = append(a, d.next)
		}
	}
	a = append(a, u.sessions.ending...)
	return append(a, u.polls.parked...)
}

// schedule computes the deadline: the first time at which an entry or a feature's row expires,
// an absent device is to be unlinked, or an online device's last-seen time is to be refreshed.
// All of them wait while the outbox is full.
func (u *State) schedule() {
	if u.acks.retry != 0 {
		u.deadline, u.agesAt = u.acks.retry, 0
		return
	}
	u.deadline, u.agesAt = u.summary.unread.GetExpiresByClock(), u.summary.unread.GetExpires()
	for i := range u.index.items {
		u.scheduleEnd(&u.index.items[i])
	}
	for _, deadline := range u.kind.deadline {
		u.soonest(deadline(u))
	}
	if len(u.devices.list) > 1 {
		for _, d := range u.devices.list {
			if d.online() {
				u.soonest(d.seen + u.settings.refresh())
			} else {
				u.agesAt = earliest(u.agesAt, d.awaySince()+u.settings.ttl())
			}
		}
	}
}

// scheduleEnd brings a deadline forward for one entry.
func (u *State) scheduleEnd(it *item) {
	if f := disappearingOf(u); f.byClock(it) {
		u.soonest(f.end(it))
	} else if u.acks.retry == 0 {
		u.agesAt = earliest(u.agesAt, f.end(it))
	}
}

// soonest brings the deadline forward for one new expiry.
func (u *State) soonest(expires uint64) {
	if expires != 0 && u.acks.retry == 0 && (u.deadline == 0 || expires < u.deadline) {
		u.deadline = expires
	}
}

// Check panics if an invariant is broken.
func (u *State) Check() {
	used := usageOf(u.summary.unread)
	for i, it := range u.index.items {
		inRange := it.seq >= u.index.head && it.seq <= u.index.lastSeq
		inOrder := i == 0 || u.index.items[i-1].seq < it.seq
		if !inRange || !inOrder { // passing the arguments allocates, and tests call Check after every step
			invariant.Check(inRange, "user: seq %d outside %d to %d", it.seq, u.index.head, u.index.lastSeq)
			invariant.Check(inOrder, "user: seq %d after %d", it.seq, u.index.items[max(0, i-1)].seq)
		}
		used.count(it, 1)
	}
	invariant.Check(used == u.index.usage, "user: the index uses %+v, and %+v is counted", used, u.index.usage)
	for i, d := range u.devices.list {
		invariant.Check(i == 0 || u.devices.list[i-1].number() < d.number(), "user: devices out of order")
		invariant.Check(d.cursor >= d.start && d.cursor <= u.index.lastSeq, "user: device %d has cursor %d of %d to %d",
			d.number(), d.cursor, d.start, u.index.lastSeq)
		invariant.Check(!d.att.Next && d.next.Next == (d.next.Conn != 0), "user: device %d has %+v, then %+v", d.number(), d.att, d.next)
	}
	for peer, c := range u.convs.byPeer.All {
		var open []uint64
		if first := u.summary.unreadOf(peer).GetFirstOpen(); first != 0 {
			open = append(open, first)
		}
		for _, it := range u.index.items {
			if it.kind == itemInbound && it.peer == peer && !it.acked {
				open = append(open, it.order)
			}
		}
		invariant.Check(slices.Equal(open, c.open), "user: open orders %v, index has %v", c.open, open)
	}
}
