package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/hook"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// acks applies the acks of devices, and so owns device.cursor and device.heldAck.
type acks struct {
	u     *State
	retry uint64 // when to retry work that found the outbox full, or 0
}

// ack moves a device's cursor.
func (ak *acks) ack(m *nodepb.Ack) {
	ak.u.out.Lazy = true
	d := ak.u.devices.get(m.GetOrigin().GetDevice())
	if d == nil || d.att.Session != m.GetOrigin().GetSession() {
		return
	}
	ak.ackOrHold(d, min(m.GetSeq(), ak.u.index.lastSeq))
}

// ackOrHold applies an ack, or holds it while the outbox is full, because a device does
// not repeat it.
func (ak *acks) ackOrHold(d *device, seq uint64) {
	if ak.u.ctx.OutboxFull {
		d.heldAck = max(d.heldAck, seq)
		ak.retryLater()
		return
	}
	ak.ackUpTo(d, seq)
}

// applyHeld applies the acks that a full outbox held up.
func (ak *acks) applyHeld() {
	for _, d := range ak.u.devices.list {
		ak.ackUpTo(d, d.heldAck)
	}
}

// retryLater schedules a tick for when the outbox may have space.
func (ak *acks) retryLater() {
	if ak.retry == 0 {
		ak.retry = ak.u.ctx.Now + uint64(limits.OutboxRetry.Milliseconds()) //nolint:gosec // positive
		ak.u.schedule()
	}
}

// ackUpTo moves the cursor to seq, deletes the entries that every device has, and sends
// receipts.
func (ak *acks) ackUpTo(d *device, seq uint64) {
	if seq <= d.cursor {
		return
	}
	from := ak.u.index.after(d.cursor)
	ak.u.convs.loadFor(ak.u.index.items[from:ak.u.index.after(seq)])
	d.cursor = seq
	ak.u.devices.refreshSeen(d)
	skipsOf(ak.u).confirm(d, seq)
	ak.u.push.recheck(d, ak.u.settings.pushDelay())
	moved := make([]string, 0, 1)
	for i := from; i < len(ak.u.index.items) && ak.u.index.items[i].seq <= seq; i++ {
		it := &ak.u.index.items[i]
		if it.acked || !d.gets(it) {
			continue
		}
		it.acked = true
		if it.kind == itemInbound {
			ak.u.convs.get(it.peer).settle(it.order)
			ak.doubtAck(d, it)
			moved = addPeer(moved, *it)
		}
	}
	moved = slices.DeleteFunc(moved, func(peer string) bool { return !ak.u.convs.get(peer).advance() })
	gone, _ := ak.u.index.sweep(from, seq)
	ak.u.index.progress(gone, d, moved...)
	ak.u.convs.receipts(moved)
	ak.u.convs.raiseReceipts(hook.MessageDelivered, moved...)
}

// sweep removes from the index the entries that no device waits for, from position from up
// to seq. It returns their seqs, and the senders of those that no device had acked.
func (ix *index) sweep(from int, seq uint64) (gone []uint64, lost []string) {
	kept := from
	i := from
	for ; i < len(ix.items) && ix.items[i].seq <= seq; i++ {
		it := ix.items[i]
		if ix.wanted(it) {
			ix.items[kept] = it
			kept++
			continue
		}
		gone = append(gone, it.seq)
		lost = ix.discard(it, lost)
	}
	ix.items = slices.Delete(ix.items, kept, i)
	return gone, lost
}

// discard forgets an entry. If it is a message that no device acked, its order is listed
// as undelivered and its sender is added to lost.
func (ix *index) discard(it item, lost []string) []string {
	ix.forget(it)
	if it.kind != itemInbound || it.acked {
		return lost
	}
	c := ix.u.convs.get(it.peer)
	c.settle(it.order)
	c.lose(it.order)
	return addPeer(lost, it)
}

// wanted reports whether some device has yet to ack the entry. If no device is linked,
// everything waits for the first.
func (ix *index) wanted(it item) bool {
	if len(ix.u.devices.list) == 0 {
		return true
	}
	return slices.ContainsFunc(ix.u.devices.list, func(d *device) bool {
		return d.cursor < it.seq && d.gets(&it)
	})
}

// progressRows holds a Progress mutation in one allocation.
type progressRows struct {
	mutation storepb.Mutation
	op       storepb.Mutation_Progress
	progress storepb.Progress
	cursor   storepb.Cursor
	cursors  [1]*storepb.Cursor
	mark     storepb.Watermark
	marks    [1]*storepb.Watermark
}

// progress records a cursor, deletions and the watermarks of peers.
func (ix *index) progress(gone []uint64, cursor *device, peers ...string) {
	m := ix.u.kind.scratch.progressRows()
	m.mutation.Op, m.op.Progress = &m.op, &m.progress
	p := &m.progress
	p.Deleted, p.Cursors, p.Watermarks = gone, m.cursors[:0], m.marks[:0]
	if h := ix.firstStored(); h != ix.head && len(gone) > 0 {
		ix.head = h
		p.Head = h
	}
	if cursor != nil {
		m.cursor.Device, m.cursor.Seq = cursor.number(), cursor.cursor
		p.Cursors = append(p.Cursors, &m.cursor)
	}
	for i, peer := range peers {
		w := &m.mark
		if i > 0 {
			w = &storepb.Watermark{}
		}
		c := ix.u.convs.get(peer)
		if c.watermark(w); c.group != nil {
			ix.u.inbox.watermark(c, w)
		}
		p.Watermarks = append(p.Watermarks, w)
	}
	ix.u.mutate(&m.mutation)
}

// watermark copies the conversation's watermarks into a row.
func (c *conv) watermark(w *storepb.Watermark) {
	w.Peer, w.Delivered, w.Read, w.Undelivered, w.Acked = c.peer, c.delivered, c.read, slices.Clone(c.undelivered), slices.Clone(c.acked)
	w.Generation, w.Since, w.Uncounted, w.Silent = c.generation, c.since, c.uncounted, c.silent
}

// receipts sends each peer its watermarks. It skips groups, which progress informs,
// ignored peers, and watermarks that are still 0, as when a later message expires before
// the first.
func (cs *conversations) receipts(peers []string) {
	for _, peer := range peers {
		c := cs.get(peer)
		if c.group != nil || cs.u.ignores(peer) || c.current(max(c.delivered, c.read)) == 0 {
			continue
		}
		step := cs.watermarkStep(peer, c)
		step.GetWatermark().Undelivered = ranges.Within(c.undelivered, c.formerOrder()+1, c.delivered)
		cs.u.relay(step)
	}
}

// watermarkStep builds a receipt without its undelivered ranges, in one allocation.
func (cs *conversations) watermarkStep(peer string, c *conv) *storepb.Step {
	var x struct {
		step storepb.Step
		body storepb.Step_Watermark
		mark storepb.Watermark
	}
	x.step.To, x.step.Body, x.body.Watermark = peer, &x.body, &x.mark
	x.mark.Peer, x.mark.Delivered, x.mark.Read = cs.u.id, c.current(c.delivered), c.current(c.read)
	x.mark.Generation, x.mark.ToGeneration, x.mark.Time = cs.u.account.GetGeneration(), c.generation, c.sentAt
	x.mark.Silent = c.silent
	return &x.step
}

// markRead moves the read watermark of a conversation.
func (cs *conversations) markRead(m *nodepb.Read) {
	cs.u.out.Lazy = true
	o := m.GetOrigin()
	d := cs.u.devices.get(o.GetDevice())
	if d == nil || d.att.Session != o.GetSession() {
		return
	}
	if f := cs.readUpTo(d, m, "read."); f != nil {
		cs.u.reply(o.GetConn(), &nodepb.Refused{Ref: m.GetRef(), Fault: f})
	}
}

// readUpTo applies a device's read, or returns why not. path precedes the field in a fault.
func (cs *conversations) readUpTo(d *device, m *nodepb.Read, path string) *nodepb.Fault {
	c := cs.get(m.GetPeer())
	// What was read before a restore may be lost, or be on its way to the device once more.
	order, earlier := m.GetOrder(), cs.u.ctx.Era != 0 && m.GetOrder() <= cs.u.ctx.Era.Floor()
	if !earlier || c.group == nil || !membershipsOf(cs.u).isMember(c.peer) {
		order = min(order, c.lastOrder)
	}
	switch {
	case c.group != nil && max(order, c.lastOrder) == 0:
		return fault.New(fault.PermissionDenied, "", "%sconversation.group: you are not a member", path)
	case !earlier && (m.GetOrder() > c.lastOrder || cs.readsUndelivered(d, m)):
		return fault.New(fault.InvalidArgument, "", "%sorder: it is beyond what was delivered to this device", path)
	case order <= c.read || cs.fromOtherRestore(c, m.GetOrder()):
		return nil
	case cs.u.ctx.OutboxFull:
		return outboxFull()
	}
	c.read = order
	c.forgetRead()
	cs.u.index.progress(nil, nil, m.GetPeer())
	cs.receipts([]string{m.GetPeer()})
	cs.raiseReceipts(hook.MessageRead, m.GetPeer())
	if len(cs.u.devices.list) > 1 {
		cs.ownReceipt(m.GetPeer(), d.number())
	}
	return nil
}

// readsUndelivered reports whether a read covers a message that this session was not
// given.
func (cs *conversations) readsUndelivered(d *device, m *nodepb.Read) bool {
	for i := cs.u.index.after(max(m.GetWritten(), d.cursor)); i < len(cs.u.index.items); i++ {
		it := cs.u.index.items[i]
		if it.kind == itemInbound && it.peer == m.GetPeer() && it.order <= m.GetOrder() && d.gets(&it) {
			return true
		}
	}
	return false
}

// ownReceipt tells this user's other devices what one of them has read.
func (cs *conversations) ownReceipt(peer string, reader uint32) {
	c := cs.get(peer)
	cs.receive(c, cs.u.id, receipt{delivered: c.delivered, read: c.read, undelivered: ranges.Within(c.undelivered, 0, c.delivered)}, reader)
}

// receive puts a receipt into the mailbox, replacing the previous one.
func (cs *conversations) receive(c *conv, by string, r receipt, skip uint32) {
	was := c.receipt(by)
	// Receipts may arrive twice and in any order.
	r.delivered, r.read, r.undelivered = max(r.delivered, was.delivered), max(r.read, was.read), ranges.Union(r.undelivered, was.undelivered)
	if was.seq != 0 && r.delivered == was.delivered && r.read == was.read && sameRanges(r.undelivered, was.undelivered) {
		return
	}
	knew, replaces := cs.contact(c.peer), was.seq
	r.seq = cs.u.index.lastSeq + 1 // which append gives
	r.time, r.silent = max(r.time, was.time), r.silent && !c.theirsCounts()
	*was = r
	presenceOf(cs.u).noteContact(c.peer, knew)
	var x struct { // one allocation
		entry   storepb.Entry
		body    storepb.Entry_Receipt
		receipt storepb.Receipt
		push    nodepb.Push // to the first device
	}
	x.entry.Skip, x.entry.Body, x.body.Receipt = skip, &x.body, &x.receipt
	x.receipt.Peer, x.receipt.By, x.receipt.Delivered, x.receipt.Read, x.receipt.Undelivered = c.peer, by, r.delivered, r.read, r.undelivered
	cs.u.index.append(&x.entry, replaces, &x.push)
}

func sameRanges(a, b []*storepb.Range) bool {
	return slices.EqualFunc(a, b, func(x, y *storepb.Range) bool {
		return x.GetFirst() == y.GetFirst() && x.GetLast() == y.GetLast()
	})
}

// takeRelayed applies a step from another actor.
func (u *State) takeRelayed(m *storepb.Step) {
	if change := m.GetMembershipChange(); change != nil {
		membershipsOf(u).change(change)
	}
	if create := m.GetCreateAccount(); create != nil {
		namesOf(u).createReserved(create)
	}
	if status := m.GetNameStatus(); status != nil {
		namesOf(u).takeStatus(status)
	}
	if !u.exists() {
		return
	}
	u.convs.listSent(m)
	switch b := m.GetBody().(type) {
	case *storepb.Step_Copy:
		if len(u.devices.others(b.Copy.GetDevice())) == 0 || u.sentByFormerOwner(b.Copy) {
			return
		}
		u.index.nextTimeSeen(b.Copy.GetTime())
		u.index.append(&storepb.Entry{Skip: b.Copy.GetDevice(), Expires: m.GetExpires(), Body: &storepb.Entry_Message{Message: b.Copy}}, 0, nil)
	case *storepb.Step_Watermark:
		w := b.Watermark
		u.out.Lazy = true
		// A group knows its members by account, and names no generation.
		if w.GetToGeneration() != u.account.GetGeneration() && (u.convs.get(w.GetPeer()).group == nil || !membershipsOf(u).has(w.GetPeer())) {
			return // for a former owner's messages
		}
		if u.neverLinked() {
			return // receipts never expire, so those of a bot would pile up
		}
		c := u.convs.get(w.GetPeer())
		silent := w.GetSilent() != 0 && max(w.GetDelivered(), w.GetRead()) <= w.GetSilent()
		lost := w.GetUndelivered()
		if c.group != nil && w.GetSince() > c.theirs.delivered { // the group has forgotten which receipts it owed when the user left
			lost = ranges.Union(lost, []*storepb.Range{{First: c.theirs.delivered + 1, Last: w.GetSince()}})
		}
		u.convs.receive(c, c.peer, receipt{delivered: w.GetDelivered(), read: w.GetRead(), undelivered: lost, time: w.GetTime(), silent: silent}, 0)
	}
}

func (ix *index) nextTimeSeen(time uint64) { ix.lastTime = max(ix.lastTime, time) }
