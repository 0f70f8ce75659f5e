package user

import (
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/hook"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file moves the read watermark. A device can read a message without getting its entry, in a
// page of the history or of a group's log. So a read also delivers, as an ack does, unless the user
// withholds it: the delivered watermark would then tell the sender when the user has read.

// markRead applies the read of a session.
func (cs *conversations) markRead(m *nodepb.Read) {
	cs.u.out.Lazy, cs.u.out.Receipt = true, true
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
	last := cs.u.inbox.lastOrder(c, m.GetOrder())
	// What was read before a restore may be lost, or be on its way to the device once more.
	order, earlier := m.GetOrder(), cs.u.ctx.Era != 0 && m.GetOrder() <= cs.u.ctx.Era.Floor()
	if !earlier || c.group == nil || !membershipsOf(cs.u).isMember(c.peer) {
		order = min(order, last)
	}
	switch {
	case c.group != nil && max(order, last) == 0:
		return fault.New(fault.PermissionDenied, "", "%sconversation.group: you are not a member", path)
	case !earlier && m.GetOrder() > last && c.group == nil:
		return fault.New(fault.InvalidArgument, "",
			"%sorder: it is beyond what this device can have seen; send the order of the other user's message, not of your own", path)
	case !earlier && (m.GetOrder() > last || cs.readsUnseen(d, m)):
		return fault.New(fault.InvalidArgument, "", "%sorder: it is beyond what this device can have seen", path)
	case order <= c.read || cs.fromOtherRestore(c, m.GetOrder()):
		return nil
	case cs.u.ctx.OutboxFull:
		return fault.OutboxFull()
	}

	if order-c.read > ranges.Count(c.uncounted, c.read+1, order) {
		cs.u.push.unreadFell(c.peer, d.number())
	}
	cs.moveRead(d, c, order)
	return nil
}

// moveRead raises the read watermark, and tells those who may know.
func (cs *conversations) moveRead(d *device, c *conv, order uint64) {
	reported := cs.reportsRead(c, order)
	if reported {
		c.withheld = 0
	} else {
		c.withheld += order - c.read
	}
	c.read = order
	c.forgetRead()
	if reported {
		if delivered := cs.deliverRead(d, c); delivered {
			cs.raiseReceipts(hook.MessageDelivered, c.peer)
		}
	}

	cs.u.index.progress(nil, nil, c.peer)
	if reported { // even a receipt without news would tell when the user read
		cs.receipts([]string{c.peer})
		cs.raiseReceipts(hook.MessageRead, c.peer)
	}
	if len(cs.u.devices.list) > 1 {
		cs.ownReceipt(c.peer, d.number())
	}
}

// reportsRead applies privacy.readReceipts. The setting does not hold in a group, nor in the user's
// chat with itself, where the receipt is for its own devices.
//
// A device may send a read long after the user has read. So a read is reported only if its message
// came after receipts were last turned on: the user may have read an earlier one while they were off.
func (cs *conversations) reportsRead(c *conv, order uint64) bool {
	if c.group != nil || c.peer == cs.u.id {
		return true
	}
	p := cs.u.account.GetProfile()
	cameInPeriod := c.receiptsPeriod == p.GetReceiptsPeriod() && order > c.beforePeriod
	return p.GetReadReceipts() == storepb.Profile_EVERYONE && cameInPeriod
}

// enterReceiptsPeriod runs before a message gets its order. If the message is the conversation's first
// since receipts were turned on, the conversation notes where the earlier messages end. Turning
// receipts on cannot do that, because a user has any number of conversations.
func (cs *conversations) enterReceiptsPeriod(c *conv) {
	if period := cs.u.account.GetProfile().GetReceiptsPeriod(); c.receiptsPeriod != period {
		c.receiptsPeriod, c.beforePeriod = period, c.lastOrder
		cs.u.index.progress(nil, nil, c.peer)
	}
}

// readsUnseen reports whether a read covers a message that this session was not given, and that
// no page shows.
func (cs *conversations) readsUnseen(d *device, m *nodepb.Read) bool {
	for i := cs.u.index.after(max(m.GetWritten(), d.cursor)); i < len(cs.u.index.items); i++ {
		it := &cs.u.index.items[i]
		covered := it.kind == itemInbound && it.peer == m.GetPeer() && it.order <= m.GetOrder()
		if covered && d.gets(it) && !cs.inPages(it) {
			return true
		}
	}
	return false
}

// hasPages reports whether devices can read a conversation outside the mailbox. A group has its log.
func (cs *conversations) hasPages(c *conv) bool { return c.group != nil || cs.u.ctx.History.On() }

// inPages reports whether any device can read an entry's message in a page. One that was encrypted
// for certain devices does not count, or its sender would never learn that nobody could read it.
func (cs *conversations) inPages(it *item) bool {
	return cs.hasPages(cs.get(it.peer)) && !it.perDevice && it.encryptedAt == 0
}

// deliverRead counts the open messages up to the read watermark as acked, and reports whether the
// delivered watermark has moved. It stops at a message that the device cannot have seen. The
// entries still wait for their devices.
func (cs *conversations) deliverRead(d *device, c *conv) bool {
	readButOpen := func() bool { return len(c.open) > 0 && c.open[0] <= c.read }
	if !readButOpen() {
		return false // the usual case: the ack came first
	}
	if cs.u.summary.hidesOpen(c.peer) { // the step passes the summary by, so these entries do not wait for the device
		if !cs.hasPages(c) {
			return false
		}
		cs.u.summary.open()
	}

	items := cs.u.index.items
	for i := cs.u.index.firstOpen(c); i < len(items) && readButOpen(); i++ {
		it := &items[i]
		if it.kind != itemInbound || it.peer != c.peer || it.acked {
			continue
		}
		if isForDevice := it.seq > d.start && cs.u.devices.delivers(d, it); !isForDevice && !cs.inPages(it) {
			break
		}
		it.acked = true
		c.settle(it.order)
	}
	return c.advance()
}

// firstOpen returns the position of a conversation's oldest entry that no device has acked. It
// searches from the end, because an absent device may keep many earlier entries in the index.
func (ix *index) firstOpen(c *conv) int {
	for i := len(ix.items) - 1; i >= 0 && len(c.open) > 0; i-- {
		if it := &ix.items[i]; it.order == c.open[0] && it.kind == itemInbound && it.peer == c.peer {
			return i
		}
	}
	return len(ix.items)
}
