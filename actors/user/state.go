package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// State is one user: the account, and the parts that own the rest. Each part reaches the others
// through its field u. Check verifies these invariants:
//
//  1. The index is sorted by seq, without repeats, and every seq in it is between head
//     and lastSeq. Its sums match its items.
//  2. The devices are sorted by number. A cursor is between the device's start and lastSeq.
//  3. open of a loaded conversation is sorted, and holds exactly the orders of that
//     peer's indexed messages that no device has acked.
type State struct {
	*step // nil between steps

	id       string
	kind     *kind
	settings Settings
	account  *storepb.AccountRow // nil if the name was never registered
	deadline uint64              // see schedule
	noRows   bool                // the store had no row at load
	stepped  bool                // a step has run

	rows     rowCache
	index    index
	quota    quota
	devices  devices
	sessions sessions
	answers  answers
	polls    polls
	acks     acks
	convs    conversations
	inbox    groupInbox
	push     notifier
}

func newState(id string, k *kind) *State {
	u := &State{id: id, kind: k, settings: k.settings}
	u.index = index{u: u, head: 1}
	u.convs = conversations{u: u, byPeer: map[string]*conv{}}
	u.quota.u, u.devices.u, u.sessions.u, u.answers.u = u, u, u, u
	u.polls.u, u.acks.u, u.inbox.u, u.push.u = u, u, u, u
	return u
}

// devices are the user's linked devices.
type devices struct {
	u    *State
	list []*device

	// inline holds the first device, to save a cache miss in each step.
	inline struct {
		devices [1]*device
		device  device
	}
}

// device is one linked device of this user.
type device struct {
	row         *storepb.DeviceRow
	start       uint64 // copied from row, like num, since every step reads them
	num         uint32
	hides       bool // row.Hidden is not empty
	cursor      uint64
	seen        uint64 // Unix milliseconds
	used        uint64 // volatile: like seen, but exact
	heldAck     uint64 // volatile: acked while the outbox was full, not applied yet
	recertified uint64 // volatile: the seq of the last event about its certificate, or 0
	att         actor.Attachment
	next        actor.Attachment // a session that is attached but has not pulled yet
	polled      *polled          // volatile; nil unless the device polls
	push        *devicePush      // nil unless the device has a push target
}

// add adds a device whose number is above all others.
func (ds *devices) add(row *storepb.DeviceRow, seen uint64) *device {
	d := &ds.inline.device
	if d.row == nil {
		ds.list = ds.inline.devices[:0]
	} else {
		d = &device{}
	}
	*d = device{row: row, start: row.GetStart(), num: row.GetDevice(), hides: len(row.GetHidden()) > 0, cursor: row.GetStart(), seen: seen}
	ds.list = append(ds.list, d)
	return d
}

func (d *device) number() uint32 { return d.num }
func (d *device) attached() bool { return d.att.Conn != 0 }

// online reports whether the device has a session, or one that is about to begin.
func (d *device) online() bool { return d.attached() || d.next.Conn != 0 }

// acked is the highest seq that the device has acked.
func (d *device) acked() uint64 { return max(d.cursor, d.heldAck) }

// answers holds the REST answers that wait for sessions or groups.
type answers struct {
	u       *State
	pending []pendingAnswer
}

// pendingAnswer is the answer to a request that changes devices or keys. It waits until
// the sessions have confirmed the new list of devices, or have closed, and for the user's groups.
type pendingAnswer struct {
	request uint64
	device  uint32       // the new device, if the request links one
	keys    *nodepb.Keys // the answer, if the request uploads keys
	epoch   uint64
	waiting map[uint64]struct{} // sessions
	told    groupWait
}

// get returns the device with this number, or nil.
func (ds *devices) get(n uint32) *device {
	for _, d := range ds.list {
		if d.number() == n {
			return d
		}
	}
	return nil
}

// exists reports whether the user is registered and not deleted.
func (u *State) exists() bool {
	return u.account != nil && (len(u.devices.list) > 0 || !u.account.GetDeleted())
}

// online reports whether any device is online.
func (ds *devices) online() bool {
	return slices.ContainsFunc(ds.list, (*device).online)
}

func (ds *devices) lastSeen() uint64 {
	var t uint64
	for _, d := range ds.list {
		t = max(t, d.seen)
	}
	return t
}

// others returns the numbers of all devices except n.
func (ds *devices) others(n uint32) []uint32 {
	var o []uint32
	for _, d := range ds.list {
		if d.number() != n {
			o = append(o, d.number())
		}
	}
	return o
}

// Deadline implements actor.Core.
func (u *State) Deadline() uint64 {
	if u.inbox.catchingUp() {
		return 1 // at once
	}
	first := u.deadline
	for _, at := range [...]uint64{u.push.deadline(), u.answers.deadline()} {
		if at != 0 && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}

// Idle implements actor.Core.
func (u *State) Idle() bool {
	return len(u.answers.pending) == 0 && u.acks.retry == 0 && !u.inbox.catchingUp() && u.push.deadline() == 0
}

// Empty implements actor.Core.
func (u *State) Empty() bool {
	return u.account == nil && u.index.lastSeq == 0 && len(u.devices.list) == 0
}

// Attachments implements actor.Core. It includes the open sessions of unlinked devices.
func (u *State) Attachments() []actor.Attachment {
	var a []actor.Attachment
	for _, d := range u.devices.list {
		if d.attached() {
			a = append(a, d.att)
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
		u.deadline = u.acks.retry
		return
	}
	var t uint64
	sooner := func(at uint64) {
		if at != 0 && (t == 0 || at < t) {
			t = at
		}
	}
	for i := range u.index.items {
		sooner(u.index.items[i].expires)
	}
	for _, deadline := range u.kind.deadline {
		sooner(deadline(u))
	}
	if len(u.devices.list) > 1 {
		for _, d := range u.devices.list {
			if d.online() {
				sooner(d.seen + u.settings.refresh())
			} else {
				sooner(d.seen + u.settings.ttl())
			}
		}
	}
	u.deadline = t
}

// soonest brings the deadline forward for one new expiry.
func (u *State) soonest(expires uint64) {
	if expires != 0 && u.acks.retry == 0 && (u.deadline == 0 || expires < u.deadline) {
		u.deadline = expires
	}
}

// Check panics if an invariant is broken.
func (u *State) Check() {
	var entries, bytes, refs int
	var copies sum
	for i, it := range u.index.items {
		invariant.Check(it.seq >= u.index.head && it.seq <= u.index.lastSeq, "user: seq %d outside %d to %d", it.seq, u.index.head, u.index.lastSeq)
		invariant.Check(i == 0 || u.index.items[i-1].seq < it.seq, "user: seq %d after %d", it.seq, u.index.items[max(0, i-1)].seq)
		switch {
		case it.group:
			refs++
		case it.kind == itemReceipt:
		case it.kind == itemCopy:
			copies = sum{copies.entries + 1, copies.bytes + int(it.size)}
		default:
			entries++
			bytes += int(it.size)
		}
	}
	invariant.Check(refs == u.index.refs, "user: %d group references in the index, %d counted", refs, u.index.refs)
	invariant.Check(copies == u.index.copies, "user: %v copies in the index, %v counted", copies, u.index.copies)
	invariant.Check(entries == u.index.entries && bytes == u.index.bytes, "user: index of %d entries, %d bytes; %d, %d counted", entries, bytes, u.index.entries, u.index.bytes)
	for i, d := range u.devices.list {
		invariant.Check(i == 0 || u.devices.list[i-1].number() < d.number(), "user: devices out of order")
		invariant.Check(d.cursor >= d.start && d.cursor <= u.index.lastSeq, "user: device %d has cursor %d of %d to %d",
			d.number(), d.cursor, d.start, u.index.lastSeq)
		invariant.Check(!d.att.Next && d.next.Next == (d.next.Conn != 0), "user: device %d has %+v, then %+v", d.number(), d.att, d.next)
	}
	for peer, c := range u.convs.byPeer {
		var open []uint64
		for _, it := range u.index.items {
			if it.kind == itemInbound && it.peer == peer && !it.acked {
				open = append(open, it.order)
			}
		}
		invariant.Check(slices.Equal(open, c.open), "user: open orders %v, index has %v", c.open, open)
	}
}
