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
	kind     wirepb.Letter_Kind
	src, dst uint32
	number   uint64
	step     *storepb.Step
}

// to returns the receiving shard. Replies travel from dst to src.
func (m *relayed) to() uint32 {
	if m.kind == wirepb.Letter_STEP || m.kind == wirepb.Letter_TELL {
		return m.dst
	}
	return m.src
}

// Relay queues an outbox message from src to dst.
func (r *Relay) Relay(src, dst uint32, number uint64, step *storepb.Step) {
	r.queue = append(r.queue, relayed{wirepb.Letter_STEP, src, dst, number, step})
}

// Confirm tells src that dst has applied its outbox messages up to number.
func (r *Relay) Confirm(src, dst uint32, number uint64) {
	r.queue = append(r.queue, relayed{wirepb.Letter_CONFIRM, src, dst, number, nil})
}

// Resend asks src to repeat its outbox messages to dst, starting at from.
func (r *Relay) Resend(src, dst uint32, from uint64) {
	r.queue = append(r.queue, relayed{wirepb.Letter_RESEND, src, dst, from, nil})
}

// Tell queues an optimistic receipt from src to dst.
func (r *Relay) Tell(src, dst uint32, step *storepb.Step) {
	r.queue = append(r.queue, relayed{wirepb.Letter_TELL, src, dst, 0, step})
}

// Told tells src that an optimistic receipt is durable in dst.
func (r *Relay) Told(src, dst uint32, step *storepb.Step) {
	r.queue = append(r.queue, relayed{wirepb.Letter_TOLD, src, dst, 0, step})
}

// receive queues a message from another node.
func (r *Relay) receive(l *wirepb.Letter) {
	m := relayed{l.GetKind(), l.GetSrc(), l.GetDst(), l.GetNumber(), l.GetStep()}
	if m.kind < wirepb.Letter_STEP || m.kind > wirepb.Letter_TOLD || r.shards[m.to()] == nil {
		return // from a newer version, or for a shard that has moved away
	}
	r.queue = append(r.queue, m)
}

// Pending reports whether Deliver has work.
func (r *Relay) Pending() bool { return len(r.queue) > 0 }

// Deliver passes each queued message to its shard, through x if another node leads
// that shard. Messages queued meanwhile wait for the next call.
func (r *Relay) Deliver(x *Exchange) {
	queue := r.queue
	r.queue = r.spare[:0]
	for i := range queue {
		m := &queue[i]
		s := r.shards[m.to()]
		if s == nil || !s.Leading() {
			x.Post(m.to(), &wirepb.Letter{Kind: m.kind, Src: m.src, Dst: m.dst, Number: m.number, Step: m.step})
			continue
		}
		switch m.kind {
		case wirepb.Letter_STEP:
			_ = s.TakeStep(m.src, m.number, m.step) // the sender repeats a rejected message
		case wirepb.Letter_CONFIRM:
			s.TakeConfirm(m.dst, m.number)
		case wirepb.Letter_RESEND:
			s.TakeResend(m.dst, m.number)
		case wirepb.Letter_TELL:
			s.TakeTell(m.src, m.step)
		case wirepb.Letter_TOLD:
			s.TakeTold(m.step)
		}
	}
	clear(queue)
	r.spare = queue[:0]
}
