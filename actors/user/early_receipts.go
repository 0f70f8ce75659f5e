package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// EarlyReceipts implements actor.AckDeferrer. The receipts stay true if the ack is
// lost: the device did ack, and will ack again when the messages are redelivered.
//
// A watermark is cut at the last order that the ack covers. Devices are given
// only durable messages, so everything up to there is decided; higher orders may
// belong to a batch that is yet to be lost. Undelivered ranges are never sent
// early, because they do not come from the device. The exception is those that a
// restore has skipped, which are durable with the message after them.
func (u *State) EarlyReceipts(m *nodepb.Ack, steps []*storepb.Step) ([]*storepb.Step, bool) {
	d := u.devices.get(m.GetOrigin().GetDevice())
	if u.rows.Err != nil || !u.exists() || d == nil || d.att.Session != m.GetOrigin().GetSession() || m.GetSeq() <= d.acked() || d.heldAck > d.cursor {
		return steps, false
	}
	// Acked entries count in the quotas until the ack is applied.
	if m.GetSeq() > u.index.lastSeq || !u.summary.isBehind(d.number()) || u.index.entries > u.settings.MailboxEntries/2 || u.index.bytes > u.settings.MailboxBytes/2 {
		return steps, false
	}
	first := len(steps)
	for i := u.index.after(d.cursor); i < len(u.index.items) && u.index.items[i].seq <= m.GetSeq(); i++ {
		it := &u.index.items[i]
		if it.kind != itemInbound || it.acked || !d.gets(it) {
			continue
		}
		if it.group || u.devices.cannotRead(d, it) {
			return steps[:first], false // such receipts wait for the ack itself
		}
		var ok bool
		if steps, ok = u.acks.addEarlyReceipt(it, steps, first); !ok {
			return steps[:first], false
		}
	}
	return steps, true
}

// addEarlyReceipt accounts for one more acked message. steps[first:] covers the earlier
// ones.
func (ak *acks) addEarlyReceipt(it *item, steps []*storepb.Step, first int) ([]*storepb.Step, bool) {
	c := ak.u.convs.cached(it.peer)
	if c == nil || c.entries > ak.u.settings.MailboxEntries/(2*limits.SenderShare) || c.bytes > ak.u.settings.MailboxBytes/(2*limits.SenderShare) {
		return steps, false
	}
	ignored := ak.u.ignores(it.peer)
	if ak.u.rows.Err != nil { // errNoStore: the row is not in memory, so the ack's step must read it
		ak.u.rows.Err = nil
		return steps, false
	}
	if ignored || c.current(it.order) == 0 {
		return steps, true // it gets no receipts
	}
	var w *storepb.Watermark
	for _, step := range steps[first:] {
		if step.GetTo() == it.peer {
			w = step.GetWatermark()
		}
	}
	// What the ack covers must begin with the first open order, without a gap.
	next := 0
	if w != nil {
		next, _ = slices.BinarySearch(c.open, w.GetDelivered()+1)
	}
	switch {
	case next == len(c.open) || c.open[next] != it.order:
		return steps, true // the watermark does not get there
	case c.lostUpTo(it.order), len(steps)-first >= limits.EarlyReceipts:
		return steps, false
	case w != nil:
		w.Delivered, w.Undelivered = it.order, ranges.Within(c.undelivered, c.formerOrder()+1, it.order)
		return steps, true
	}
	step := ak.u.convs.watermarkStep(it.peer, c)
	w = step.GetWatermark()
	w.Delivered, w.Undelivered = it.order, ranges.Within(c.undelivered, c.formerOrder()+1, it.order)
	return append(steps, step), true
}
