package route

import (
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// Relay queues the messages between shards, so that one shard is never called from
// within another. It implements host.Router. A lost message is sent again by its
// shard, and each shard bounds its unconfirmed messages, which bounds the queue.
type Relay struct {
	queue, spare []relayed
	shards       map[uint32]Shard
}

// relayed is a queued message. It becomes a protobuf message only if it leaves
// the node.
type relayed struct {
	kind     wirepb.RelayMessage_Kind
	src, dst uint32
	number   uint64
	step     *storepb.Step
}

// to returns the receiving shard. Replies travel from dst to src.
func (m *relayed) to() uint32 {
	if m.kind == wirepb.RelayMessage_STEP || m.kind == wirepb.RelayMessage_TELL {
		return m.dst
	}
	return m.src
}

// Relay queues an outbox message from src to dst.
func (r *Relay) Relay(src, dst uint32, number uint64, step *storepb.Step) {
	r.queue = append(r.queue, relayed{wirepb.RelayMessage_STEP, src, dst, number, step})
}

// Confirm tells src that dst has applied its outbox messages up to number.
func (r *Relay) Confirm(src, dst uint32, number uint64) {
	r.queue = append(r.queue, relayed{wirepb.RelayMessage_CONFIRM, src, dst, number, nil})
}

// Resend asks src to repeat its outbox messages to dst, starting at from.
func (r *Relay) Resend(src, dst uint32, from uint64) {
	r.queue = append(r.queue, relayed{wirepb.RelayMessage_RESEND, src, dst, from, nil})
}

// Post queues an optimistic receipt from src to dst.
func (r *Relay) Post(src, dst uint32, step *storepb.Step) {
	r.queue = append(r.queue, relayed{wirepb.RelayMessage_TELL, src, dst, 0, step})
}

// ConfirmEarly tells src that an optimistic receipt is durable in dst.
func (r *Relay) ConfirmEarly(src, dst uint32, step *storepb.Step) {
	r.queue = append(r.queue, relayed{wirepb.RelayMessage_TOLD, src, dst, 0, step})
}

// receive queues a message from another node.
func (r *Relay) receive(l *wirepb.RelayMessage) {
	m := relayed{l.GetKind(), l.GetSrc(), l.GetDst(), l.GetNumber(), l.GetStep()}
	if m.kind < wirepb.RelayMessage_STEP || m.kind > wirepb.RelayMessage_TOLD || r.shards[m.to()] == nil {
		return // from a newer version, or for a shard that has another leader
	}
	r.queue = append(r.queue, m)
}

// Pending reports whether Deliver has work.
func (r *Relay) Pending() bool { return len(r.queue) > 0 }

// Deliver passes each queued message to its shard, through p if another loop or node
// leads that shard. Messages queued meanwhile wait for the next call.
func (r *Relay) Deliver(p *Port) {
	queue := r.queue
	r.queue = r.spare[:0]
	for i := range queue {
		m := &queue[i]
		s := r.shards[m.to()]
		if s == nil || !s.Leading() {
			p.Forward(m.to(), &wirepb.RelayMessage{Kind: m.kind, Src: m.src, Dst: m.dst, Number: m.number, Step: m.step})
			continue
		}
		switch m.kind {
		case wirepb.RelayMessage_STEP:
			_ = s.TakeStep(m.src, m.number, m.step) // the sender repeats a rejected message
		case wirepb.RelayMessage_CONFIRM:
			s.TakeConfirm(m.dst, m.number)
		case wirepb.RelayMessage_RESEND:
			s.TakeResend(m.dst, m.number)
		case wirepb.RelayMessage_TELL:
			s.TakePosted(m.src, m.step)
		case wirepb.RelayMessage_TOLD:
			s.TakeEarlyConfirm(m.step)
		}
	}
	clear(queue)
	r.spare = queue[:0]
}
