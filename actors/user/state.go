package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// State is one user. Check verifies its invariants:
//
//  1. index is sorted by seq, without repeats, and every seq in it is between head
//     and lastSeq.
//  2. devices is sorted by number. A cursor is between the device's start and lastSeq.
//  3. entries and bytes sum up the index without receipts, copies and group
//     references. The last two have their own sums.
//  4. open of a loaded conversation is sorted, and holds exactly the orders of that
//     peer's indexed messages that no device has acked.
type State struct {
	id       string
	kind     *kind
	settings Settings

	// Stored.
	account  *storepb.AccountRow // nil if the name was never registered
	devices  []*device
	rows     rowCache
	lastSeq  uint64
	lastTime uint64
	head     uint64
	noRows   bool // the store had no row at load

	// Derived from what is stored.
	index    []item
	entries  int
	bytes    int
	copies   sum
	deadline uint64
	alerts   []alert // sorted by seq; see push.go

	// Conversations, loaded on demand.
	convs  map[string]*conv
	recent *conv // the last one looked up

	met nameOwner // the sender of the current input; see meet

	// Volatile.
	full    bool               // sessions were told that the quota for copies is used up
	answers []pendingAnswer    // REST answers that wait for sessions
	ending  []actor.Attachment // sessions of unlinked devices that have not closed yet
	parked  []actor.Attachment // long polls, oldest first
	retry   uint64             // when to retry work that found the outbox full, or 0

	keepsAll       bool // at the last step, the feature level did not allow dropping entries
	allPeersLoaded bool // see loadDroppable
	stepped        bool // a step has run

	groups groupInbox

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

// addDevice adds a device whose number is above all others.
func (s *State) addDevice(row *storepb.DeviceRow, seen uint64) *device {
	d := &s.inline.device
	if d.row == nil {
		s.devices = s.inline.devices[:0]
	} else {
		d = &device{}
	}
	*d = device{row: row, start: row.GetStart(), num: row.GetDevice(), hides: len(row.GetHidden()) > 0, cursor: row.GetStart(), seen: seen}
	s.devices = append(s.devices, d)
	return d
}

func (d *device) number() uint32 { return d.num }
func (d *device) attached() bool { return d.att.Conn != 0 }

// online reports whether the device has a session, or one that is about to begin.
func (d *device) online() bool { return d.attached() || d.next.Conn != 0 }

// acked is the highest seq that the device has acked.
func (d *device) acked() uint64 { return max(d.cursor, d.heldAck) }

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

// device returns the device with this number, or nil.
func (s *State) device(n uint32) *device {
	for _, d := range s.devices {
		if d.number() == n {
			return d
		}
	}
	return nil
}

// exists reports whether the user is registered and not deleted.
func (s *State) exists() bool {
	return s.account != nil && (len(s.devices) > 0 || !s.account.GetDeleted())
}

// online reports whether any device is online.
func (s *State) online() bool {
	return slices.ContainsFunc(s.devices, (*device).online)
}

func (s *State) lastSeen() uint64 {
	var t uint64
	for _, d := range s.devices {
		t = max(t, d.seen)
	}
	return t
}

// others returns the numbers of all devices except n.
func (s *State) others(n uint32) []uint32 {
	var o []uint32
	for _, d := range s.devices {
		if d.number() != n {
			o = append(o, d.number())
		}
	}
	return o
}

// Deadline implements actor.Core.
func (s *State) Deadline() uint64 {
	if s.catchingUp() {
		return 1 // at once
	}
	first := s.deadline
	for _, at := range [...]uint64{s.pushDeadline(), s.groupWaitDeadline()} {
		if at != 0 && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}

// Idle implements actor.Core.
func (s *State) Idle() bool {
	return len(s.answers) == 0 && s.retry == 0 && !s.catchingUp() && s.pushDeadline() == 0
}

// Empty implements actor.Core.
func (s *State) Empty() bool { return s.account == nil && s.lastSeq == 0 && len(s.devices) == 0 }

// Attachments implements actor.Core. It includes the open sessions of unlinked devices.
func (s *State) Attachments() []actor.Attachment {
	var a []actor.Attachment
	for _, d := range s.devices {
		if d.attached() {
			a = append(a, d.att)
		}
		if d.next.Conn != 0 {
			a = append(a, d.next)
		}
	}
	a = append(a, s.ending...)
	return append(a, s.parked...)
}

// schedule computes the deadline: the first time at which an entry or a status post expires,
// an absent device is to be unlinked, or an online device's last-seen time is to be refreshed.
// All of them wait while the outbox is full.
func (s *State) schedule() {
	if s.retry != 0 {
		s.deadline = s.retry
		return
	}
	var t uint64
	sooner := func(at uint64) {
		if at != 0 && (t == 0 || at < t) {
			t = at
		}
	}
	for i := range s.index {
		sooner(s.index[i].expires)
	}
	if times := s.account.GetStatuses(); len(times) > 0 {
		sooner(statusExpiry(times[0]))
	}
	if len(s.devices) > 1 {
		for _, d := range s.devices {
			if d.online() {
				sooner(d.seen + s.settings.refresh())
			} else {
				sooner(d.seen + s.settings.ttl())
			}
		}
	}
	s.deadline = t
}

// soonest brings the deadline forward for one new expiry.
func (s *State) soonest(expires uint64) {
	if expires != 0 && s.retry == 0 && (s.deadline == 0 || expires < s.deadline) {
		s.deadline = expires
	}
}

// Check panics if an invariant is broken.
func (s *State) Check() {
	var entries, bytes, refs int
	var copies sum
	for i, it := range s.index {
		invariant.Check(it.seq >= s.head && it.seq <= s.lastSeq, "user: seq %d outside %d to %d", it.seq, s.head, s.lastSeq)
		invariant.Check(i == 0 || s.index[i-1].seq < it.seq, "user: seq %d after %d", it.seq, s.index[max(0, i-1)].seq)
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
	invariant.Check(refs == s.groups.refs, "user: %d group references in the index, %d counted", refs, s.groups.refs)
	invariant.Check(copies == s.copies, "user: %v copies in the index, %v counted", copies, s.copies)
	invariant.Check(entries == s.entries && bytes == s.bytes, "user: index of %d entries, %d bytes; %d, %d counted", entries, bytes, s.entries, s.bytes)
	for i, d := range s.devices {
		invariant.Check(i == 0 || s.devices[i-1].number() < d.number(), "user: devices out of order")
		invariant.Check(d.cursor >= d.start && d.cursor <= s.lastSeq, "user: device %d has cursor %d of %d to %d",
			d.number(), d.cursor, d.start, s.lastSeq)
		invariant.Check(!d.att.Next && d.next.Next == (d.next.Conn != 0), "user: device %d has %+v, then %+v", d.number(), d.att, d.next)
	}
	for peer, c := range s.convs {
		var open []uint64
		for _, it := range s.index {
			if it.kind == itemInbound && it.peer == peer && !it.acked {
				open = append(open, it.order)
			}
		}
		invariant.Check(slices.Equal(open, c.open), "user: open orders %v, index has %v", c.open, open)
	}
}
