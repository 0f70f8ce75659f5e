package host

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/outbox"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// relay carries steps between this shard and all shards, itself included, exactly
// once and in order. The source numbers each step, stores it, and repeats it until
// the destination confirms that taking it is durable.
type relay struct {
	shard  *Shard
	outbox *outbox.Outbox
	inbox  outbox.Inbox
	// queued lists the shards whose steps may be waiting for an actor to load.
	queued []uint32
	// trimmedAt is when the outbox last had no confirmed step to delete, in milliseconds.
	trimmedAt uint64
	// held has at most one answer for each request of the last limits.UnlinkWait.
	held []heldAnswer
}

func newRelay(s *Shard) relay {
	return relay{shard: s, outbox: outbox.New(limits.OutboxSteps), inbox: outbox.NewInbox()}
}

// TakeStep takes a step from a shard. The source learns the result by Confirm or
// Resend, and otherwise repeats the step.
func (s *Shard) TakeStep(src uint32, number uint64, step *storepb.Step) error {
	if err := s.admit(actor.Relayed{Step: step}); err != nil {
		return err
	}
	p := s.relay.inbox.Pair(src)
	switch p.Classify(number) {
	case outbox.StepKnown:
		if number <= p.Committed {
			s.cfg.Router.Confirm(src, s.cfg.Shard, p.Committed)
		}
		return nil
	case outbox.StepQueued:
		return nil
	case outbox.StepGap:
		if p.ShouldRequest(s.cfg.Now(), s.cfg.Resend) {
			s.cfg.Router.Resend(src, s.cfg.Shard, p.Next())
		}
		return nil
	}
	if !p.Given && len(p.Queue) == 0 {
		return s.relay.take(p, src, step)
	}
	if len(p.Queue) >= outbox.WindowSteps {
		return ErrBusy
	}
	if len(p.Queue) == 0 && !slices.Contains(s.relay.queued, src) {
		s.relay.queued = append(s.relay.queued, src)
	}
	p.Queue = append(p.Queue, step)
	s.actors.readAhead(actor.Relayed{Step: step}) // steps are taken in order, but their actors load side by side
	return nil
}

// errRepeat means that a step was not taken, and that its source will repeat it.
var errRepeat = errors.New("host: the actor panicked on the step")

// take gives the next step of a shard to its actor. A step from a newer version blocks all later
// ones: its source keeps it until a leader understands it.
func (r *relay) take(p *outbox.InPair, src uint32, step *storepb.Step) error {
	s, x, number := r.shard, arrival{src, step, p}, p.Taken+1
	p.Given = true
	switch err := s.actors.give(x); {
	case errors.Is(err, ErrID):
		r.drop(x)
	case err != nil:
		if (errors.Is(err, ErrUnknownStep) || errors.Is(err, ErrUnknownKind)) && p.Unknown != number {
			p.Unknown = number
			s.log.Error("a step from a newer version is waiting; upgrade this node", "from", src, "number", number)
		}
		p.Abandon()
		return err
	case s.failed != nil:
		return s.admit(actor.Relayed{Step: step})
	case !p.Given && p.Taken < number:
		return errRepeat
	}
	return nil
}

// taken counts a step as taken, as part of the open batch.
func (r *relay) taken(x arrival) {
	p := x.pair
	p.Taken, p.Given = p.Taken+1, false
	r.shard.batches.openFor(patience.Unawaited).mark(x.src, p.Taken)
	if p.Taken-p.Committed >= outbox.WindowSteps/16 {
		r.shard.batches.openFor(patience.Lazy) // the source may soon wait for the confirmation
	}
}

func (r *relay) drop(x arrival) {
	r.shard.cfg.Metrics.dropStep.Inc()
	r.shard.log.Error("dropping a step for an invalid id", "from", x.src, "number", x.pair.Taken+1, "user", x.step.GetTo())
	r.taken(x)
}

// resume takes the queued steps whose turn has come. If one is refused, the
// queue behind it is dropped, and the source repeats them all.
func (r *relay) resume() {
	r.queued = slices.DeleteFunc(r.queued, func(src uint32) bool {
		p := r.inbox.Pair(src)
		for len(p.Queue) > 0 && !p.Given {
			_ = r.take(p, src, fifo.Shift(&p.Queue))
		}
		return len(p.Queue) == 0
	})
}

// TakeConfirm notes that shard dst has taken this shard's steps up to number.
func (s *Shard) TakeConfirm(dst uint32, number uint64) {
	if r := &s.relay; s.Leading() && r.outbox.Confirm(dst, number, s.cfg.Now()) {
		r.refill(r.outbox.Pair(dst))
	}
}

// TakeResend repeats the steps that shard dst has missed.
func (s *Shard) TakeResend(dst uint32, from uint64) {
	if !s.Leading() {
		return
	}
	if p := s.relay.outbox.Pair(dst); from > p.Confirmed {
		s.relay.resend(p, from)
	}
}

// enqueue numbers a step and adds it to the outbox, as part of batch b.
func (r *relay) enqueue(b *batch, from string, e actor.Relay) error {
	to := r.shard.cfg.ShardOf(e.Step.GetTo())
	n := r.outbox.Give(to)
	b.effects = append(b.effects, pending{actor: from, effect: e, to: to, number: n})
	return b.add(r.shard.cfg.System.own.outboxPut(to, n, e.Step))
}

// takeBack returns the numbers that enqueue gave to these effects.
func (r *relay) takeBack(effects []pending) {
	for _, x := range effects {
		if _, ok := x.effect.(actor.Relay); ok {
			r.outbox.TakeBack(x.to)
		}
	}
}

// repeat sends again the steps that have been unconfirmed for Config.Resend.
func (r *relay) repeat(now uint64) {
	for _, p := range r.outbox.Pairs {
		if len(p.Window) > 0 && millis.Elapsed(now, p.Moved, r.shard.cfg.Resend) {
			p.Moved = now
			r.resend(p, p.Confirmed+1)
		}
	}
}

func (r *relay) resend(p *outbox.OutPair, from uint64) {
	for i := from - p.Confirmed - 1; i < uint64(len(p.Window)); i++ {
		r.shard.cfg.Router.Relay(r.shard.cfg.Shard, p.To, p.Confirmed+1+i, p.Window[i])
	}
}

// refill reads further steps from the store into the window, and sends them.
func (r *relay) refill(p *outbox.OutPair) {
	from, n := p.Missing()
	if n == 0 || p.Reading {
		return
	}
	p.Reading = true
	fetch(r.shard, func(rows *actorrows.Rows) ([]*storepb.Step, error) { return stepsOf(rows, p.To, from, n) }, func(steps []*storepb.Step) {
		p.Reading = false
		next := p.Confirmed + uint64(len(p.Window)) + 1 // a confirmation may have passed some of them
		if next-from < uint64(len(steps)) {
			p.Fill(steps[next-from:], r.shard.cfg.Now())
			r.resend(p, next)
		}
		r.refill(p)
	})
}

// stepsOf reads n steps of the outbox to a shard, beginning with the number from.
func stepsOf(rows actor.Rows, to uint32, from uint64, n int) ([]*storepb.Step, error) {
	steps, prefix := make([]*storepb.Step, 0, n), mailbox.U32(to)
	err := rows.Scan(byte(mailbox.Outbox), prefix, slices.Concat(prefix, mailbox.U64(from)), func(suffix, value []byte) error {
		number := binary.BigEndian.Uint64(suffix[len(prefix):])
		if want := from + uint64(len(steps)); number != want {
			return fmt.Errorf("outbox to shard %d: row %d where %d should be", to, number, want)
		}
		step := &storepb.Step{}
		if err := step.UnmarshalVT(value); err != nil {
			return err
		}
		if steps = append(steps, step); len(steps) == n {
			return actor.SkipRest
		}
		return nil
	})
	if err == nil && len(steps) < n {
		err = fmt.Errorf("outbox to shard %d: %d rows from %d, %d should be", to, len(steps), from, n)
	}
	return steps, err
}

// piggyback adds to an outgoing batch the inbox marks, and the deletion of confirmed
// steps.
func (r *relay) piggyback(b *batch, now uint64) {
	own := &r.shard.cfg.System.own
	for _, m := range b.marks {
		b.addOwn(own.inboxMark(m))
	}
	if b.count == 0 && len(b.effects)+len(b.early) > 0 {
		return // a read stays a read
	}
	r.trimmedAt = now
	for _, t := range r.outbox.Trims() {
		b.trims = append(b.trims, t)
		b.addOwn(own.outboxTrim(t))
	}
}

// trimOverdue starts a batch for confirmed steps that no other batch has deleted for limits.BookkeepingDelay.
func (r *relay) trimOverdue(now uint64) {
	switch b := &r.shard.batches; {
	case !r.outbox.Trimmable():
		r.trimmedAt = now
	case b.open.empty() && b.flight == nil && millis.Elapsed(now, r.trimmedAt, limits.BookkeepingDelay):
		b.openFor(patience.Awaited) // Flush adds the deletions
	}
}

// restore reads the state of outbox and inbox from the store. It may run off the loop.
func (r *relay) restore(rows *actorrows.Rows) error {
	read := func(kind mailbox.Kind) (marks []mark, err error) {
		err = rows.Scan(byte(kind), nil, nil, func(_, value []byte) error {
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
		p := r.inbox.Pair(m.src)
		p.Taken, p.Committed = m.number, m.number
	}
	given, err := read(mailbox.OutboxNumber)
	if err != nil {
		return fmt.Errorf("read the outbox: %w", err)
	}
	for _, m := range given {
		if err := r.restorePair(rows, m.src, m.number); err != nil {
			return fmt.Errorf("read the outbox: %w", err)
		}
	}
	return nil
}

func (r *relay) restorePair(rows *actorrows.Rows, to uint32, given uint64) error {
	var first uint64
	prefix := mailbox.U32(to)
	err := rows.Scan(byte(mailbox.Outbox), prefix, nil, func(suffix, _ []byte) error {
		first = binary.BigEndian.Uint64(suffix[len(prefix):])
		return actor.SkipRest
	})
	if err != nil {
		return err
	}
	r.outbox.Restore(to, given, first)
	p := r.outbox.Pair(to)
	from, n := p.Missing()
	if n == 0 {
		return nil
	}
	steps, err := stepsOf(rows, to, from, n)
	p.Fill(steps, 0) // time 0 makes Lead send them at once
	return err
}

// Drain returns a function that reports whether other shards have durably taken all steps that this
// one has committed by now. If leads is false, the term has ended, and this node can no longer tell.
func (s *Shard) Drain() func() (done, leads bool) {
	epoch, led, last := s.epoch, s.Leading(), map[*outbox.OutPair]uint64{}
	for _, p := range s.relay.outbox.Pairs {
		last[p] = p.Committed
	}
	return func() (bool, bool) {
		if !led || s.epoch != epoch {
			return false, false
		}
		for p, number := range last {
			if p.Confirmed < number {
				return false, true
			}
		}
		return true, true
	}
}
