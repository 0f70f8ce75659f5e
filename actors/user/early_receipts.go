package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/limits"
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
func (s *State) EarlyReceipts(m *nodepb.Ack, steps []*storepb.Step) ([]*storepb.Step, bool) {
	d := s.device(m.GetOrigin().GetDevice())
	if s.rows.err != nil || !s.exists() || d == nil || d.att.Session != m.GetOrigin().GetSession() || m.GetSeq() <= d.acked() || d.heldAck > d.cursor {
		return steps, false
	}
	// Acked entries count in the quotas until the ack is applied.
	if m.GetSeq() > s.lastSeq || s.entries > s.settings.MailboxEntries/2 || s.bytes > s.settings.MailboxBytes/2 {
		return steps, false
	}
	first := len(steps)
	for i := s.after(d.cursor); i < len(s.index) && s.index[i].seq <= m.GetSeq(); i++ {
		it := &s.index[i]
		if it.kind != itemInbound || it.acked || !d.gets(it) {
			continue
		}
		if it.group {
			return steps[:first], false // a group's receipts wait for the ack itself
		}
		var ok bool
		if steps, ok = s.addEarlyReceipt(it, steps, first); !ok {
			return steps[:first], false
		}
	}
	return steps, true
}

// addEarlyReceipt accounts for one more acked message. steps[first:] covers the earlier
// ones.
func (s *State) addEarlyReceipt(it *item, steps []*storepb.Step, first int) ([]*storepb.Step, bool) {
	c := s.cached(it.peer)
	if c == nil || c.entries > s.settings.MailboxEntries/(2*limits.SenderShare) || c.bytes > s.settings.MailboxBytes/(2*limits.SenderShare) {
		return steps, false
	}
	ignored := s.ignores(it.peer)
	if s.rows.err != nil { // errNoStore: the row is not in memory, so the ack's step must read it
		s.rows.err = nil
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
	step := s.watermarkStep(it.peer, c)
	w = step.GetWatermark()
	w.Delivered, w.Undelivered = it.order, ranges.Within(c.undelivered, c.formerOrder()+1, it.order)
	return append(steps, step), true
}
