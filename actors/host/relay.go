package host

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// relay carries steps between this shard and all shards, itself included, exactly
// once and in order. The source numbers each step, stores it, and repeats it until
// the destination confirms that taking it is durable.
type relay struct {
	shard  *Shard
	outbox *outbox
	inbox  inbox
	// queued lists the shards whose steps may be waiting for an actor to load.
	queued []uint32
	// trimmedAt is when the outbox last had no confirmed step to delete, in milliseconds.
	trimmedAt uint64
}

// TakeStep takes a step from a shard. The source learns the result by Confirm or
// Resend, and otherwise repeats the step.
func (s *Shard) TakeStep(src uint32, number uint64, step *storepb.Step) error {
	if err := s.admit(actor.Relayed{Step: step}); err != nil {
		return err
	}
	p := s.relay.inbox.pair(src)
	switch p.classify(number) {
	case verdictKnown:
		if number <= p.committed {
			s.cfg.Router.Confirm(src, s.cfg.Shard, p.committed)
		}
		return nil
	case verdictQueued:
		return nil
	case verdictGap:
		if p.shouldRequest(s.cfg.Now(), uint64(s.cfg.Resend.Milliseconds())) {
			s.cfg.Router.Resend(src, s.cfg.Shard, p.next())
		}
		return nil
	}
	// Steps are taken in order, but their actors load side by side.
	if s.actors.waitsForLoad(actor.Relayed{Step: step}) == nil && len(p.queue) == 0 {
		return s.relay.take(p, src, step)
	}
	if len(p.queue) >= outboxWindow {
		return ErrBusy
	}
	if len(p.queue) == 0 && !slices.Contains(s.relay.queued, src) {
		s.relay.queued = append(s.relay.queued, src)
	}
	p.queue = append(p.queue, step)
	return nil
}

// take applies the next step of a shard as part of the open batch.
func (r *relay) take(p *inPair, src uint32, step *storepb.Step) error {
	if err := r.deliver(p, src, p.taken+1, step); err != nil {
		return err
	}
	p.taken++
	r.shard.batches.ride().mark(src, p.taken)
	if p.taken-p.committed >= outboxWindow/16 {
		r.shard.batches.begin() // the source may soon wait for the confirmation
	}
	return nil
}

// resume takes the queued steps whose actors have loaded. If one is refused, the
// queue behind it is dropped, and the source repeats them all.
func (r *relay) resume() {
	r.queued = slices.DeleteFunc(r.queued, func(src uint32) bool {
		p := r.inbox.pair(src)
		for len(p.queue) > 0 && r.shard.actors.waitsForLoad(actor.Relayed{Step: p.queue[0]}) == nil {
			if r.take(p, src, shift(&p.queue)) != nil {
				p.queue = nil
			}
		}
		return len(p.queue) == 0
	})
}

// TakeConfirm notes that shard dst has taken this shard's steps up to number.
func (s *Shard) TakeConfirm(dst uint32, number uint64) {
	if r := &s.relay; s.Leading() && r.outbox.confirm(dst, number, s.cfg.Now()) {
		r.refill(r.outbox.pair(dst))
	}
}

// TakeResend repeats the steps that shard dst has missed.
func (s *Shard) TakeResend(dst uint32, from uint64) {
	if !s.Leading() {
		return
	}
	if p := s.relay.outbox.pair(dst); from > p.confirmed {
		s.relay.resend(p, from)
	}
}

// errRepeat means that a step was not taken, and that its source will repeat it.
var errRepeat = errors.New("host: the actor panicked on the step")

// deliver gives a step to its actor. A step that keeps panicking is dropped,
// because it would block all later steps from its shard. A step from a newer
// version does block them: its source keeps it until a leader understands it.
func (r *relay) deliver(p *inPair, src uint32, number uint64, step *storepb.Step) error {
	s, to, in := r.shard, step.GetTo(), actor.Relayed{Step: step}
	if !s.actors.ready(to) {
		s.cfg.Metrics.dropBusy.Inc()
		return ErrBusy
	}
	err := ErrUnknownStep
	if step.GetBody() != nil {
		err = s.Tell(to, in)
	}
	switch {
	case errors.Is(err, ErrUnknownStep), errors.Is(err, ErrUnknownKind):
		if p.unknown != number {
			p.unknown = number
			s.log.Error("a step from a newer version is waiting; upgrade this node", "from", src, "number", number)
		}
		return err
	case errors.Is(err, ErrID):
	case err != nil:
		return err
	case s.failed != nil:
		return s.admit(in)
	case s.actors.stepped:
		return nil
	case !p.failed(number, restartsAllowed):
		return errRepeat
	}
	s.cfg.Metrics.dropStep.Inc()
	s.log.Error("dropping a step that its actor cannot take", "from", src, "number", number, "user", to)
	return nil
}

// enqueue numbers a step and adds it to the outbox, as part of batch b.
func (r *relay) enqueue(b *batch, from string, e actor.Relay) error {
	to := r.shard.cfg.ShardOf(e.Step.GetTo())
	n := r.outbox.give(to)
	b.effects = append(b.effects, pending{actor: from, effect: e, to: to, number: n})
	return b.add(&storepb.Mutation{Op: &storepb.Mutation_OutboxPut{
		OutboxPut: &storepb.OutboxPut{Shard: to, Number: n, Step: e.Step},
	}})
}

// takeBack returns the numbers that enqueue gave to these effects.
func (r *relay) takeBack(effects []pending) {
	for _, x := range effects {
		if x.number != 0 {
			r.outbox.takeBack(x.to)
		}
	}
}

// repeat sends again the steps that have been unconfirmed for Config.Resend.
func (r *relay) repeat(now uint64) {
	for _, p := range r.outbox.pairs {
		if len(p.window) > 0 && elapsed(now, p.moved, uint64(r.shard.cfg.Resend.Milliseconds())) {
			p.moved = now
			r.resend(p, p.confirmed+1)
		}
	}
}

func (r *relay) resend(p *outPair, from uint64) {
	for i := from - p.confirmed - 1; i < uint64(len(p.window)); i++ {
		r.shard.cfg.Router.Relay(r.shard.cfg.Shard, p.to, p.confirmed+1+i, p.window[i])
	}
}

// refill reads further steps from the store into the window, and sends them.
func (r *relay) refill(p *outPair) {
	from, n := p.missing()
	if n == 0 {
		return
	}
	steps, err := r.stepsOf(p.to, from, n)
	if err != nil {
		r.shard.fail(err)
		return
	}
	p.fill(steps, r.shard.cfg.Now())
	r.resend(p, from)
}

func (r *relay) stepsOf(to uint32, from uint64, n int) ([]*storepb.Step, error) {
	steps := make([]*storepb.Step, 0, n)
	var failed error
	prefix := r.shard.cfg.Space.Key("", mailbox.Outbox, mailbox.U32(to)...)
	err := r.shard.cfg.Store.Scan(prefix, mailbox.OutboxKey(r.shard.cfg.Space, to, from), func(key, value []byte) bool {
		number := binary.BigEndian.Uint64(key[len(prefix):])
		if want := from + uint64(len(steps)); number != want {
			failed = fmt.Errorf("outbox to shard %d: row %d where %d should be", to, number, want)
			return false
		}
		step := &storepb.Step{}
		if failed = step.UnmarshalVT(value); failed != nil {
			return false
		}
		steps = append(steps, step)
		return len(steps) < n
	})
	if err == nil {
		err = failed
	}
	if err == nil && len(steps) < n {
		err = fmt.Errorf("outbox to shard %d: %d rows from %d, %d should be", to, len(steps), from, n)
	}
	return steps, err
}

// piggyback adds to an outgoing batch the inbox marks, and the deletion of confirmed
// steps.
func (r *relay) piggyback(b *batch, now uint64) {
	for _, m := range b.marks {
		r.addOwn(b, &storepb.Mutation{Op: &storepb.Mutation_InboxMark{
			InboxMark: &storepb.InboxMark{Shard: m.src, Number: m.number},
		}})
	}
	if b.count == 0 && len(b.effects)+len(b.early) > 0 {
		return // a read stays a read
	}
	r.trimmedAt = now
	for _, t := range r.outbox.trims() {
		b.trims = append(b.trims, t)
		r.addOwn(b, &storepb.Mutation{Op: &storepb.Mutation_OutboxTrim{OutboxTrim: t}})
	}
}

// trimOverdue starts a batch for confirmed steps that no other batch has deleted for limits.TrimDelay.
func (r *relay) trimOverdue(now uint64) {
	switch b := &r.shard.batches; {
	case !r.outbox.trimmable():
		r.trimmedAt = now
	case b.open.empty() && b.flight == nil && elapsed(now, r.trimmedAt, uint64(limits.TrimDelay.Milliseconds())):
		b.open.eager = true
	}
}

func (r *relay) addOwn(b *batch, m *storepb.Mutation) {
	err := b.add(m)
	invariant.Check(err == nil, "host: encode %T: %v", m.GetOp(), err)
}

// restore reads the state of outbox and inbox from the store.
func (r *relay) restore() error {
	read := func(kind mailbox.Kind) (marks []mark, err error) {
		err = r.shard.rowsOf("").Scan(byte(kind), nil, nil, func(_, value []byte) error {
			var m storepb.InboxMark
			err := m.UnmarshalVT(value)
			marks = append(marks, mark{m.GetShard(), m.GetNumber()})
			return err
		})
		return marks, err
	}
	taken, err := read(mailbox.Inbox)
	if err != nil {
		return fmt.Errorf("read the inbox: %w", err)
	}
	for _, m := range taken {
		p := r.inbox.pair(m.src)
		p.taken, p.committed = m.number, m.number
	}
	given, err := read(mailbox.OutboxNumber)
	if err != nil {
		return fmt.Errorf("read the outbox: %w", err)
	}
	for _, m := range given {
		if err := r.restorePair(m.src, m.number); err != nil {
			return fmt.Errorf("read the outbox: %w", err)
		}
	}
	return nil
}

func (r *relay) restorePair(to uint32, given uint64) error {
	var first uint64
	prefix := mailbox.U32(to)
	err := r.shard.rowsOf("").Scan(byte(mailbox.Outbox), prefix, nil, func(suffix, _ []byte) error {
		first = binary.BigEndian.Uint64(suffix[len(prefix):])
		return actor.SkipRest
	})
	if err != nil {
		return err
	}
	r.outbox.restore(to, given, first)
	p := r.outbox.pair(to)
	from, n := p.missing()
	if n == 0 {
		return nil
	}
	steps, err := r.stepsOf(to, from, n)
	p.fill(steps, 0) // time 0 makes Lead send them at once
	return err
}
