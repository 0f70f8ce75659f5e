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

// ack moves a device's cursor.
func (t *stepper) ack(m *nodepb.Ack) {
	t.out.Lazy = true
	d := t.device(m.GetOrigin().GetDevice())
	if d == nil || d.att.Session != m.GetOrigin().GetSession() {
		return
	}
	t.ackOrHold(d, min(m.GetSeq(), t.lastSeq))
}

// ackOrHold applies an ack, or holds it while the outbox is full, because a device does
// not repeat it.
func (t *stepper) ackOrHold(d *device, seq uint64) {
	if t.ctx.OutboxFull {
		d.heldAck = max(d.heldAck, seq)
		t.retryLater()
		return
	}
	t.ackUpTo(d, seq)
}

// applyHeldAcks applies the acks that a full outbox held up.
func (t *stepper) applyHeldAcks() {
	for _, d := range t.devices {
		t.ackUpTo(d, d.heldAck)
	}
}

// retryLater schedules a tick for when the outbox may have space.
func (t *stepper) retryLater() {
	if t.retry == 0 {
		t.retry = t.ctx.Now + uint64(limits.OutboxRetry.Milliseconds()) //nolint:gosec // positive
		t.schedule()
	}
}

// ackUpTo moves the cursor to seq, deletes the entries that every device has, and sends
// receipts.
func (t *stepper) ackUpTo(d *device, seq uint64) {
	if seq <= d.cursor {
		return
	}
	from := t.after(d.cursor)
	t.loadFor(t.index[from:t.after(seq)])
	d.cursor = seq
	t.refreshSeen(d)
	t.confirmSkipped(d, seq)
	t.recheckPush(d, t.settings.pushDelay())
	moved := make([]string, 0, 1)
	for i := from; i < len(t.index) && t.index[i].seq <= seq; i++ {
		it := &t.index[i]
		if it.acked || !d.gets(it) {
			continue
		}
		it.acked = true
		if it.kind == itemInbound {
			t.conv(it.peer).settle(it.order)
			t.doubtAck(d, it)
			moved = addPeer(moved, *it)
		}
	}
	moved = slices.DeleteFunc(moved, func(peer string) bool { return !t.conv(peer).advance() })
	gone, _ := t.sweep(from, seq)
	t.progress(gone, d, moved...)
	t.receipts(moved)
	t.raiseReceipts(hook.MessageDelivered, moved...)
}

// sweep removes from the index the entries that no device waits for, from position from up
// to seq. It returns their seqs, and the senders of those that no device had acked.
func (t *stepper) sweep(from int, seq uint64) (gone []uint64, lost []string) {
	kept := from
	i := from
	for ; i < len(t.index) && t.index[i].seq <= seq; i++ {
		it := t.index[i]
		if t.wanted(it) {
			t.index[kept] = it
			kept++
			continue
		}
		gone = append(gone, it.seq)
		lost = t.discard(it, lost)
	}
	t.index = slices.Delete(t.index, kept, i)
	return gone, lost
}

// discard forgets an entry. If it is a message that no device acked, its order is listed
// as undelivered and its sender is added to lost.
func (t *stepper) discard(it item, lost []string) []string {
	t.forget(it)
	if it.kind != itemInbound || it.acked {
		return lost
	}
	c := t.conv(it.peer)
	c.settle(it.order)
	c.lose(it.order)
	return addPeer(lost, it)
}

// wanted reports whether some device has yet to ack the entry. If no device is linked,
// everything waits for the first.
func (t *stepper) wanted(it item) bool {
	if len(t.devices) == 0 {
		return true
	}
	return slices.ContainsFunc(t.devices, func(d *device) bool {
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
func (t *stepper) progress(gone []uint64, cursor *device, peers ...string) {
	m := t.kind.scratch.progressRows()
	m.mutation.Op, m.op.Progress = &m.op, &m.progress
	p := &m.progress
	p.Deleted, p.Cursors, p.Watermarks = gone, m.cursors[:0], m.marks[:0]
	if h := t.firstStored(); h != t.head && len(gone) > 0 {
		t.head = h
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
		c := t.conv(peer)
		if c.watermark(w); c.group != nil {
			t.groupWatermark(c, w)
		}
		p.Watermarks = append(p.Watermarks, w)
	}
	t.mutate(&m.mutation)
}

// watermark copies the conversation's watermarks into a row.
func (c *conv) watermark(w *storepb.Watermark) {
	w.Peer, w.Delivered, w.Read, w.Undelivered, w.Acked = c.peer, c.delivered, c.read, slices.Clone(c.undelivered), slices.Clone(c.acked)
	w.Generation, w.Since, w.Uncounted, w.Silent = c.generation, c.since, c.uncounted, c.silent
}

// receipts sends each peer its watermarks. It skips groups, which progress informs,
// ignored peers, and watermarks that are still 0, as when a later message expires before
// the first.
func (t *stepper) receipts(peers []string) {
	for _, peer := range peers {
		c := t.conv(peer)
		if c.group != nil || t.ignores(peer) || c.current(max(c.delivered, c.read)) == 0 {
			continue
		}
		step := t.watermarkStep(peer, c)
		step.GetWatermark().Undelivered = ranges.Within(c.undelivered, c.formerOrder()+1, c.delivered)
		t.relay(step)
	}
}

// watermarkStep builds a receipt without its undelivered ranges, in one allocation.
func (s *State) watermarkStep(peer string, c *conv) *storepb.Step {
	var x struct {
		step storepb.Step
		body storepb.Step_Watermark
		mark storepb.Watermark
	}
	x.step.To, x.step.Body, x.body.Watermark = peer, &x.body, &x.mark
	x.mark.Peer, x.mark.Delivered, x.mark.Read = s.id, c.current(c.delivered), c.current(c.read)
	x.mark.Generation, x.mark.ToGeneration, x.mark.Time = s.account.GetGeneration(), c.generation, c.sentAt
	x.mark.Silent = c.silent
	return &x.step
}

// markRead moves the read watermark of a conversation.
func (t *stepper) markRead(m *nodepb.Read) {
	t.out.Lazy = true
	o := m.GetOrigin()
	d := t.device(o.GetDevice())
	if d == nil || d.att.Session != o.GetSession() {
		return
	}
	if f := t.readUpTo(d, m, "read."); f != nil {
		t.reply(o.GetConn(), &nodepb.Refused{Ref: m.GetRef(), Fault: f})
	}
}

// readUpTo applies a device's read, or returns why not. path precedes the field in a fault.
func (t *stepper) readUpTo(d *device, m *nodepb.Read, path string) *nodepb.Fault {
	c := t.conv(m.GetPeer())
	// What was read before a restore may be lost, or be on its way to the device once more.
	order, earlier := m.GetOrder(), t.ctx.Era != 0 && m.GetOrder() <= t.ctx.Era.Floor()
	if !earlier || c.group == nil || !t.isMember(c.peer) {
		order = min(order, c.lastOrder)
	}
	switch {
	case c.group != nil && max(order, c.lastOrder) == 0:
		return fault.New(fault.PermissionDenied, "", "%sconversation.group: you are not a member", path)
	case !earlier && (m.GetOrder() > c.lastOrder || t.readsUndelivered(d, m)):
		return fault.New(fault.InvalidArgument, "", "%sorder: it is beyond what was delivered to this device", path)
	case order <= c.read || t.fromOtherRestore(c, m.GetOrder()):
		return nil
	case t.ctx.OutboxFull:
		return outboxFull()
	}
	c.read = order
	c.forgetRead()
	t.progress(nil, nil, m.GetPeer())
	t.receipts([]string{m.GetPeer()})
	t.raiseReceipts(hook.MessageRead, m.GetPeer())
	if len(t.devices) > 1 {
		t.ownReceipt(m.GetPeer(), d.number())
	}
	return nil
}

// readsUndelivered reports whether a read covers a message that this session was not
// given.
func (t *stepper) readsUndelivered(d *device, m *nodepb.Read) bool {
	for i := t.after(max(m.GetWritten(), d.cursor)); i < len(t.index); i++ {
		it := t.index[i]
		if it.kind == itemInbound && it.peer == m.GetPeer() && it.order <= m.GetOrder() && d.gets(&it) {
			return true
		}
	}
	return false
}

// ownReceipt tells this user's other devices what one of them has read.
func (t *stepper) ownReceipt(peer string, reader uint32) {
	c := t.conv(peer)
	t.receive(c, t.id, receipt{delivered: c.delivered, read: c.read, undelivered: ranges.Within(c.undelivered, 0, c.delivered)}, reader)
}

// receive puts a receipt into the mailbox, replacing the previous one.
func (t *stepper) receive(c *conv, by string, r receipt, skip uint32) {
	was := c.receipt(by)
	// Receipts may arrive twice and in any order.
	r.delivered, r.read, r.undelivered = max(r.delivered, was.delivered), max(r.read, was.read), ranges.Union(r.undelivered, was.undelivered)
	if was.seq != 0 && r.delivered == was.delivered && r.read == was.read && sameRanges(r.undelivered, was.undelivered) {
		return
	}
	knew, replaces := t.contact(c.peer), was.seq
	r.seq = t.lastSeq + 1 // which append gives
	r.time, r.silent = max(r.time, was.time), r.silent && !c.theirsCounts()
	*was = r
	t.noteContact(c.peer, knew)
	var x struct { // one allocation
		entry   storepb.Entry
		body    storepb.Entry_Receipt
		receipt storepb.Receipt
		push    nodepb.Push // to the first device
	}
	x.entry.Skip, x.entry.Body, x.body.Receipt = skip, &x.body, &x.receipt
	x.receipt.Peer, x.receipt.By, x.receipt.Delivered, x.receipt.Read, x.receipt.Undelivered = c.peer, by, r.delivered, r.read, r.undelivered
	t.append(&x.entry, replaces, &x.push)
}

func sameRanges(a, b []*storepb.Range) bool {
	return slices.EqualFunc(a, b, func(x, y *storepb.Range) bool {
		return x.GetFirst() == y.GetFirst() && x.GetLast() == y.GetLast()
	})
}

// takeRelayed applies a step from another actor.
func (t *stepper) takeRelayed(m *storepb.Step) {
	if change := m.GetMembershipChange(); change != nil {
		t.changeMembership(change)
	}
	if create := m.GetCreateAccount(); create != nil {
		t.createReserved(create)
	}
	if status := m.GetNameStatus(); status != nil {
		t.takeNameStatus(status)
	}
	if !t.exists() {
		return
	}
	t.listSent(m)
	switch b := m.GetBody().(type) {
	case *storepb.Step_Copy:
		if len(t.others(b.Copy.GetDevice())) == 0 || t.sentByFormerOwner(b.Copy) {
			return
		}
		t.nextTimeSeen(b.Copy.GetTime())
		t.append(&storepb.Entry{Skip: b.Copy.GetDevice(), Expires: m.GetExpires(), Body: &storepb.Entry_Message{Message: b.Copy}}, 0, nil)
	case *storepb.Step_Watermark:
		w := b.Watermark
		t.out.Lazy = true
		// A group knows its members by account, and names no generation.
		if w.GetToGeneration() != t.account.GetGeneration() && (t.conv(w.GetPeer()).group == nil || t.membership(w.GetPeer()) == nil) {
			return // for a former owner's messages
		}
		if t.neverLinked() {
			return // receipts never expire, so those of a bot would pile up
		}
		c := t.conv(w.GetPeer())
		silent := w.GetSilent() != 0 && max(w.GetDelivered(), w.GetRead()) <= w.GetSilent()
		lost := w.GetUndelivered()
		if c.group != nil && w.GetSince() > c.theirs.delivered { // the group has forgotten which receipts it owed when the user left
			lost = ranges.Union(lost, []*storepb.Range{{First: c.theirs.delivered + 1, Last: w.GetSince()}})
		}
		t.receive(c, c.peer, receipt{delivered: w.GetDelivered(), read: w.GetRead(), undelivered: lost, time: w.GetTime(), silent: silent}, 0)
	}
}

func (t *stepper) nextTimeSeen(time uint64) { t.lastTime = max(t.lastTime, time) }
