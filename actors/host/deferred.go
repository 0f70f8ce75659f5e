package host

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// deferredAcks lets delivery receipts bypass the outbox, which would otherwise
// store, confirm and trim one step for each ack.
//
// The host holds an ack back, and sends its receipts at once as early receipts,
// which may be lost. When the senders' shards have made them durable, it applies
// the ack and leaves those receipts out of the outbox. After limits.AckDeferral it
// applies the ack in any case, and unconfirmed receipts go through the outbox.
//
// This is safe because a held ack is like one that is late on the network: if it
// is lost, the gateway or the device repeats it. A newer ack of the same session
// replaces it. Only inputs with the trait OvertakesAck run before it.
type deferredAcks struct {
	shard *Shard
	queue []ackTimer      // oldest first
	first [8]ackTimer     // inline space for queue
	free  []*deferredAck  // applied acks, for reuse
	steps []*storepb.Step // reused by hold
}

// deferredAck is the ack that one actor has yet to apply.
type deferredAck struct {
	ack       nodepb.Ack
	origin    nodepb.Origin
	since     uint64          // when it was deferred, in milliseconds
	steps     []*storepb.Step // early receipts, at most one for each sender
	confirmed uint64          // bit n is set once steps[n] is durable
}

type ackTimer struct {
	actor *activation
	since uint64
}

// maxFreeAcks bounds deferredAcks.free.
const maxFreeAcks = 64

// applyAck is an input that only makes an actor apply its deferred ack.
type applyAck struct{}

func (applyAck) Traits() nodepb.Traits { return nodepb.Traits{} }

// hold defers an ack. It returns false if the ack must be applied now.
func (d *deferredAcks) hold(a *activation, ack *nodepb.Ack) bool {
	s, o := d.shard, ack.GetOrigin()
	core, ok := a.core.(actor.AckDeferrer)
	if !ok || s.failed != nil || len(d.queue) >= limits.DeferredAcks {
		return false
	}
	if held := a.deferred; held != nil && (held.origin.GetSession() != o.GetSession() || held.origin.GetDevice() != o.GetDevice()) {
		return false
	}
	var steps []*storepb.Step
	asked := s.call(a.id, nil, func() error {
		steps, ok = core.EarlyReceipts(ack, d.steps[:0])
		return nil
	})
	d.steps = steps[:0]
	if !s.succeeded(a.id, asked) || !ok {
		return false
	}
	a.usage.lastInput = s.cfg.Now()
	if a.deferred == nil {
		a.deferred = d.newAck(o, a.usage.lastInput)
		d.queue = fifo.AppendInline(d.queue, d.first[:], ackTimer{a, a.usage.lastInput})
	}
	a.deferred.ack.Seq = ack.GetSeq()
	for _, step := range steps {
		if a.deferred.add(step) {
			s.cfg.Router.Post(s.cfg.Shard, s.cfg.ShardOf(step.GetTo()), step)
		}
	}
	return true
}

func (d *deferredAcks) newAck(o *nodepb.Origin, now uint64) *deferredAck {
	if len(d.free) == 0 {
		d.free = append(d.free, &deferredAck{})
	}
	held := d.free[len(d.free)-1]
	d.free = d.free[:len(d.free)-1]
	held.since, held.confirmed, held.steps = now, 0, held.steps[:0]
	held.origin.Conn, held.origin.User, held.origin.Device, held.origin.Session = o.GetConn(), o.GetUser(), o.GetDevice(), o.GetSession()
	held.ack.Origin = &held.origin
	return held
}

// add records an early receipt in place of the previous one for the same sender.
// It reports whether the receipt is to be sent.
func (held *deferredAck) add(step *storepb.Step) bool {
	for i, was := range held.steps {
		if was.GetTo() != step.GetTo() {
			continue
		}
		if sameReceipt(was, step) {
			return false
		}
		held.steps[i] = step
		held.confirmed &^= 1 << i
		return true
	}
	if len(held.steps) == limits.EarlyReceipts {
		return false // the outbox will carry it
	}
	held.steps = append(held.steps, step)
	return true
}

func sameReceipt(a, b *storepb.Step) bool {
	x, y := a.GetWatermark(), b.GetWatermark()
	return x != nil && y != nil && a.GetTo() == b.GetTo() && x.GetPeer() == y.GetPeer() &&
		x.GetDelivered() == y.GetDelivered() && x.GetRead() == y.GetRead() &&
		len(x.GetUndelivered()) == 0 && len(y.GetUndelivered()) == 0
}

// durable reports whether a step of the ack being applied has already arrived
// as an early receipt, so that it needs no place in the outbox.
func (held *deferredAck) durable(step *storepb.Step) bool {
	if held == nil {
		return false
	}
	for i, was := range held.steps {
		if held.confirmed&(1<<i) != 0 && sameReceipt(was, step) {
			return true
		}
	}
	return false
}

// recycle frees an ack that has been applied. held may be nil.
func (d *deferredAcks) recycle(held *deferredAck) {
	if held == nil {
		return
	}
	clear(held.steps)
	if len(d.free) < maxFreeAcks {
		d.free = append(d.free, held)
	}
}

// release makes an idle actor apply its deferred ack.
func (d *deferredAcks) release(a *activation) {
	if a.ready() && a.deferred != nil {
		d.shard.actors.run(a, applyAck{})
	} else if a.state == loading {
		a.inputs.waiting = append(a.inputs.waiting, applyAck{})
	}
}

// applyOverdue applies the acks that have waited for limits.AckDeferral.
func (d *deferredAcks) applyOverdue(now uint64) {
	for len(d.queue) > 0 && d.shard.Leading() {
		first := d.queue[0]
		waiting := first.actor.deferred != nil && first.actor.deferred.since == first.since
		if waiting && !millis.Elapsed(now, first.since, limits.AckDeferral) {
			return
		}
		fifo.Shift(&d.queue)
		if waiting {
			d.release(first.actor)
		}
	}
}

// TakePosted takes an early receipt, or the step of a Post, from another shard. If the actor
// cannot take it now, it is dropped.
func (s *Shard) TakePosted(src uint32, step *storepb.Step) {
	if s.broadcasts.full() || step.GetGroupTyping().GetDraft() != "" && len(s.broadcasts.queue) >= limits.DraftsQueued {
		s.cfg.Metrics.dropBusy.Inc()
		return
	}
	_ = s.actors.give(arrival{src: src, step: step})
}

// TakeEarlyConfirm notes that an early receipt from this shard is durable.
func (s *Shard) TakeEarlyConfirm(step *storepb.Step) {
	if !s.Leading() {
		return
	}
	a := s.actors.find(step.GetWatermark().GetPeer())
	if a == nil || a.deferred == nil {
		return
	}
	held := a.deferred
	for i, was := range held.steps {
		if sameReceipt(was, step) {
			held.confirmed |= 1 << i
		}
	}
	if held.confirmed == 1<<len(held.steps)-1 {
		s.acks.release(a)
	}
}
