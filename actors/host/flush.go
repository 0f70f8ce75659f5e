package host

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// This file decides when a shard's open batch is proposed. Every write names its urgency with openFor.
// In each round the loop calls FlushIfDue and perhaps Join, and then sleeps no longer than NextFlush says.

// openFor returns the open batch, and shortens its deadline for a write of the given urgency.
func (p *batcher) openFor(u patience.Urgency) *batch {
	p.open.deadline.Add(u, p.shard.cfg.Now)
	return p.open
}

// urgencyOf returns the urgency of a step that has added these effects to its batch. wrote says whether
// it has added mutations. An awaited effect without mutations has no write to share, so it never waits.
func urgencyOf(step *stepResult, effects []pending, wrote bool) patience.Urgency {
	switch out := &step.out; {
	case out.Lazy && !slices.ContainsFunc(effects, pending.awaited):
		return patience.Unawaited
	case wrote && step.traits.LowPriority:
		return patience.LowPriority
	case wrote && out.Lazy && out.Receipt:
		return patience.Receipt
	case wrote && out.Lazy:
		return patience.Lazy
	}
	return patience.Awaited
}

// awaited reports whether a client may be waiting for the effect.
func (x pending) awaited() bool {
	switch e := x.effect.(type) {
	case actor.Notify:
		return false
	case actor.Post:
		return !e.Unhurried
	case actor.PresenceChanged:
		return e.Online
	case actor.Enqueue:
		return !e.BestEffort
	case actor.ToConn:
		_, isDetached := e.Msg.(*nodepb.Detached)
		return !isDetached
	}
	return true
}

// mayWait reports whether the batch can still collect further writes.
func (b *batch) mayWait(now uint64) bool { return !b.full() && b.deadline.Left(now) > 0 }

// Pending reports whether there is something to flush, now or within limits.RideDelay.
func (s *Shard) Pending() bool { return !s.batches.open.empty() }

// NextFlush returns how long the shard can do without Flush, or false if it has nothing to flush.
func (s *Shard) NextFlush(now uint64) (wait time.Duration, ok bool) {
	switch p := &s.batches; {
	case !s.Leading():
		return 0, false
	case s.broadcasts.due():
		return 0, true
	case p.open.empty():
		return 0, false
	case p.held.is:
		return heldPause, true // not at once, because a disk may stay full for a long time
	case p.flight != nil:
		return limits.RideDelay, true // the commit wakes the loop
	case p.open.mayWait(now):
		return p.open.deadline.Left(now), true
	}
	return 0, true
}

// FlushIfDue is Flush at a time that the caller has read from Config.Now.
// Most shards have a batch that waits, and reading the clock for each took 3% of a node's CPU.
func (s *Shard) FlushIfDue(now uint64) {
	if len(s.broadcasts.queue) > 0 || !s.batches.open.mayWait(now) {
		s.Flush()
	}
}

// Join flushes a batch that has waited long enough. Call it in a round that syncs the log anyway.
func (s *Shard) Join(now uint64) {
	if p := &s.batches; !p.open.empty() && p.flight == nil && p.open.deadline.MayJoin(now) {
		p.openFor(patience.Awaited)
		s.Flush()
	}
}

// Flush continues the broadcasts. Then it proposes the open batch, unless one is in
// flight or all of it may wait.
func (s *Shard) Flush() {
	p := &s.batches
	s.broadcasts.advance()
	if !s.Leading() || p.flight != nil || p.open.empty() {
		return
	}
	b, now := p.open, s.cfg.Now()
	if b.mayWait(now) {
		return
	}

	// Add the shard's own rows. If the batch stays open, they are taken out again.
	dataBefore, countBefore := len(b.data), b.count
	s.relay.piggyback(b, now)
	s.jobs.piggyback(b)
	if b.count == 0 && len(b.effects) == 0 && len(b.early) == 0 {
		b.reset(b.token)
		return
	}

	if err := p.propose(b, now); err != nil {
		// The batch stays open until Raft takes it or the term ends. Once it is
		// full, Tell returns ErrBusy.
		b.data, b.count, b.trims = b.data[:dataBefore], countBefore, b.trims[:0]
		s.relay.outbox.KeepTrims()
		p.hold(now, err)
		return
	}
	p.held.is, p.commits.began = false, now
	p.flight, p.open = b, p.fresh(b.token+1)
}

// propose gives a batch to Raft. One without mutations needs no log entry, only the confirmation that this
// node still leads. Raft's response arrives at Shard.Committed, Confirmed or Dropped.
func (p *batcher) propose(b *batch, now uint64) error {
	s := p.shard
	if b.count == 0 {
		s.cfg.Metrics.Reads.Inc()
		return s.raft.Read(b.token)
	}
	err := s.raft.Propose(b.token, b.finish(s.term, now))
	if err == nil {
		s.cfg.Metrics.BatchMutations.Observe(float64(b.count))
		s.cfg.Metrics.BatchBytes.Observe(float64(len(b.data)))
	}
	return err
}

// held describes a run of proposals that Raft refused. The run ends when Raft takes one.
type held struct {
	is     bool   // Raft refused the last proposal
	since  uint64 // the time of the first refusal, in milliseconds
	logged bool
}

const (
	heldPause    = 10 * time.Millisecond // between two attempts at a batch that Raft refuses
	logHeldAfter = 2 * time.Second       // keeps the short refusals during a leadership transfer out of the log
)

// hold notes that Raft has refused the open batch.
func (p *batcher) hold(now uint64, err error) {
	p.shard.cfg.Metrics.Held.Inc()
	switch h := &p.held; {
	case !h.is:
		*h = held{is: true, since: now}
	case !h.logged && millis.Elapsed(now, h.since, logHeldAfter):
		h.logged = true
		p.shard.log.Warn("the shard cannot write; retrying", "err", err)
	}
}
