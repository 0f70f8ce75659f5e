package user

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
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
		ak.retry = ak.u.ctx.Now + uint64(limits.OutboxRetry.Milliseconds())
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
	var changed []string // their rows are written even if their watermarks stay
	for i := from; i < len(ak.u.index.items) && ak.u.index.items[i].seq <= seq; i++ {
		it := &ak.u.index.items[i]
		tracingOf(ak.u).acked(d, it)
		if it.acked || !ak.u.devices.delivers(d, it) {
			continue
		}
		it.acked = true
		if it.kind == itemInbound {
			ak.u.convs.get(it.peer).settle(it.order)
			moved = addPeer(moved, *it)
			if disappearingOf(ak.u).noteAcked(it) {
				changed = addPeer(changed, *it)
			}
		}
	}
	gone, lost := ak.u.index.sweep(from, seq) // lost only to a device without keys
	for _, peer := range lost {
		moved, changed = withPeer(moved, peer), withPeer(changed, peer)
	}
	moved = slices.DeleteFunc(moved, func(peer string) bool { return !ak.u.convs.get(peer).advance() })
	changed = slices.DeleteFunc(changed, func(peer string) bool { return slices.Contains(moved, peer) })
	ak.u.index.progress(gone, d, append(moved, changed...)...)
	ak.u.convs.receipts(moved)
	ak.u.convs.raiseReceipts(hook.MessageDelivered, moved...)
}

// keepAcks records the messages that only unlinked devices have acked. It returns the
// peers with such messages above the watermark; the watermark covers the rest.
func (ak *acks) keepAcks() (peers []string) {
	for _, it := range ak.u.index.items {
		if it.kind != itemInbound || !it.acked || ak.u.devices.ackedByAny(it) {
			continue
		}
		if c := ak.u.convs.get(it.peer); it.order > c.delivered {
			c.remember(it.order)
			peers = addPeer(peers, it)
		}
	}
	return peers
}
