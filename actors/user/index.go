package user

import (
	"slices"
	"sort"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/ranges"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// item is what the index keeps of a stored entry.
type item struct {
	seq     uint64
	expires uint64 // Unix milliseconds; 0 never
	order   uint64
	peer    string
	size    uint32
	skip    uint32
	kind    itemKind
	acked   bool // by any device
	group   bool // a reference into the log of the group peer; it counts only in the quota for those

	perDevice bool // a message with a payload for each device
	wrapped   bool // such a message from a blocked user; see blocked_keys.go

	encryptedAt uint64 // see keyless.go
}

// needsConv reports whether the entry's conversation must be in memory to remove it.
func (it *item) needsConv() bool { return it.kind == itemInbound || it.group }

// gets reports whether an entry after the device's start is for the device.
func (d *device) gets(it *item) bool {
	return d.num != it.skip && (!d.hides || !ranges.Contains(d.hidden(), it.seq))
}

// hidden returns the seqs that predate the device and are not in its backlog.
func (d *device) hidden() []*storepb.Range { return d.row.GetHidden() }

// itemKind says how the mailbox treats an entry.
type itemKind uint8

const (
	itemInbound itemKind = iota + 1 // a message accepted here: counts in quotas, is receipted
	itemCopy                        // what another device of this user sent
	itemReceipt                     // never expires, counts in no quota
	itemEvent
)

func (k itemKind) String() string {
	return [...]string{"", "inbound", "copy", "receipt", "event"}[k]
}

func (s *State) itemOf(e *storepb.Entry) item {
	it := item{seq: e.GetSeq(), expires: e.GetExpires(), skip: e.GetSkip(), size: uint32(e.SizeVT())} //nolint:gosec // bounded by limits.Message
	switch b := e.GetBody().(type) {
	case *storepb.Entry_Message:
		it.peer, it.order, it.kind = b.Message.GetPeer(), b.Message.GetOrder(), itemCopy
		it.perDevice = len(b.Message.GetPayloads()) > 0
		it.wrapped = it.perDevice && isWrapped(b.Message)
		if b.Message.GetFrom() != s.id || b.Message.GetPeer() == s.id {
			it.kind = itemInbound
		}
	case *storepb.Entry_GroupRef:
		it.peer, it.order, it.size, it.group, it.kind = b.GroupRef.GetGroup(), b.GroupRef.GetOrder(), b.GroupRef.GetSize(), true, itemEvent
		if b.GroupRef.GetReceipted() {
			it.kind, it.encryptedAt = itemInbound, b.GroupRef.GetEncryptedAt()
		}
	case *storepb.Entry_Receipt:
		it.peer, it.kind = b.Receipt.GetPeer(), itemReceipt
	default:
		it.kind = itemEvent
	}
	return it
}

// sum of entries.
type sum struct{ entries, bytes int }

// count adds an entry to the quotas (by is 1), or subtracts it (by is -1).
func (s *State) count(it item, by int) {
	switch {
	case it.group:
		s.groups.refs += by
	case it.kind == itemReceipt:
	case it.kind == itemCopy:
		s.copies.entries += by
		s.copies.bytes += by * int(it.size)
	default:
		s.entries += by
		s.bytes += by * int(it.size)
	}
}

// copiesFull reports whether the quota for copies is used up. Copies have their own quota,
// so that an absent device neither grows the mailbox without bound nor blocks messages
// from others.
func (s *State) copiesFull() bool {
	return s.copies.entries >= s.settings.MailboxEntries || s.copies.bytes >= s.settings.MailboxBytes
}

func (s *State) ackedByAny(it item) bool {
	return slices.ContainsFunc(s.devices, func(d *device) bool {
		return d.start < it.seq && d.cursor >= it.seq && d.gets(&it)
	})
}

// addToIndex indexes an entry, and pushes it to the live devices in the form shown. If
// push is not nil, it is the memory for the first push.
func (t *stepper) addToIndex(e, shown *storepb.Entry, push *nodepb.Push) {
	it := t.itemOf(e)
	t.index = append(t.index, it)
	t.count(it, 1)
	t.soonest(it.expires)
	if e.GetNotifyAt() != 0 {
		t.addAlert(e, it.peer)
	}
	for _, d := range t.devices {
		if !d.att.Live || d.number() == e.GetSkip() || d.start >= e.GetSeq() {
			continue
		}
		if push == nil {
			push = &nodepb.Push{}
		}
		push.Session, push.Previous, push.Entry = d.att.Session, d.att.Pushed, shown
		t.reply(d.att.Conn, push)
		push = nil
		d.att.Pushed = e.GetSeq()
	}
	if len(t.parked) > 0 { // each waits after a seq lower than this one
		t.wake(func(p actor.Attachment) bool { return p.Device != e.GetSkip() })
	}
}

// appendRows is what an entry is written as, in one allocation.
type appendRows struct {
	mutation storepb.Mutation
	op       storepb.Mutation_Append
	append   storepb.Append
	mailbox  storepb.MailboxRow
	receipt  storepb.ReceiptRow
}

// append adds an entry that is not an accepted message. See addToIndex for push.
func (t *stepper) append(e *storepb.Entry, replaces uint64, push *nodepb.Push) {
	t.store(e, replaces)
	t.addToIndex(e, e, push)
}

// appendRef adds a reference to an entry of a group's log.
func (t *stepper) appendRef(ref, content *storepb.Entry) {
	t.store(ref, 0)
	t.addToIndex(ref, resolve(ref, content), nil)
}

// store gives an entry its seq and writes it.
func (t *stepper) store(e *storepb.Entry, replaces uint64) {
	e.Seq = t.nextSeq()
	if replaces != 0 && !t.remove(replaces) {
		replaces = 0
	}
	m := t.kind.scratch.appendRows()
	m.mutation.Op, m.op.Append = &m.op, &m.append
	m.append.Entry, m.append.Replaces, m.append.Mailbox = e, replaces, &m.mailbox
	if r := e.GetReceipt(); r != nil {
		m.append.ReceiptRow, m.receipt.Seq, m.receipt.Receipt = &m.receipt, e.GetSeq(), r
		state := t.conv(r.GetPeer()).receipt(r.GetBy())
		m.receipt.Time, m.receipt.Silent = state.time, state.silent
	}
	m.mailbox.LastSeq, m.mailbox.LastTime = t.lastSeq, t.lastTime
	t.mutate(&m.mutation)
}

// remove takes one entry out of the index.
func (t *stepper) remove(seq uint64) bool {
	i := t.after(seq - 1)
	if i == len(t.index) || t.index[i].seq != seq {
		return false
	}
	t.forget(t.index[i])
	t.index = slices.Delete(t.index, i, i+1)
	return true
}

// forget subtracts an entry that leaves the index from the quotas.
func (t *stepper) forget(it item) {
	t.count(it, -1)
	if it.group {
		t.forgetRef(it)
	} else if it.kind == itemInbound {
		c := t.conv(it.peer)
		c.entries--
		c.bytes -= int(it.size)
	}
}

// firstStored is the head: the lowest seq that may still be stored.
func (t *stepper) firstStored() uint64 {
	if len(t.index) > 0 {
		return t.index[0].seq
	}
	return t.lastSeq + 1
}

// after is the position in the index of the first entry past seq.
func (s *State) after(seq uint64) int {
	return sort.Search(len(s.index), func(i int) bool { return s.index[i].seq > seq })
}

func addPeer(peers []string, it item) []string {
	if !it.needsConv() || slices.Contains(peers, it.peer) {
		return peers
	}
	return append(peers, it.peer)
}
