package host

import (
	"time"

	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/internal/limits"
)

// This file decides when a shard's open batch is proposed.

// patience is how long a batch may wait, in milliseconds. At first it waits for other writes of its
// shard, which saves an entry. From join on it goes with any shard's proposal, which saves the syncs
// and the writes between nodes. At flush it goes alone.
type patience struct{ join, flush uint64 }

var (
	forLazyWrite   = patience{millis.Of(limits.LazyDelay), millis.Of(limits.LazyDelay)}
	forLowPriority = patience{0, millis.Of(limits.LazyDelay)}
	forReceipt     = patience{millis.Of(limits.ReceiptDelay - joinWindow), millis.Of(limits.ReceiptDelay)}
	forNobody      = patience{millis.Of(limits.RideDelay - joinWindow), millis.Of(limits.RideDelay)}
)

// joinWindow is also the shortest time between two syncs that only patient batches cause.
const joinWindow = 70 * time.Millisecond

// begin returns the open batch, and has it flushed within limits.LazyDelay.
func (p *batcher) begin() *batch { return p.within(forLazyWrite) }

// ride returns the open batch for a write that nobody awaits.
func (p *batcher) ride() *batch { return p.within(forNobody) }

// within returns the open batch, which from now on has at most that much patience.
func (p *batcher) within(wait patience) *batch {
	switch b, now := p.open, p.shard.cfg.Now(); {
	case b.since == 0:
		b.since, b.wait = now, wait
	case now >= b.since: // otherwise the clock was set back, and the batch is due
		age := now - b.since
		b.wait = patience{min(b.wait.join, age+wait.join), min(b.wait.flush, age+wait.flush)}
	}
	return p.open
}

func (b *batch) waits(now uint64) bool {
	return !b.eager && !b.full() && !millis.Elapsed(now, b.since, time.Duration(b.wait.flush)*time.Millisecond)
}

// Pending reports whether there is something to flush, now or within limits.RideDelay.
func (s *Shard) Pending() bool { return !s.batches.open.empty() }

// Due reports whether Flush has work to do at once. A refused batch is not due: it
// waits for the next tick, because a disk may stay full for a long time.
func (s *Shard) Due() bool {
	if !s.Leading() {
		return false
	}
	p := &s.batches
	mayPropose := p.flight == nil && !p.held.is
	return s.broadcasts.due() || mayPropose && (p.open.eager || p.open.full())
}

// Waits reports whether Flush has nothing to do at a time that the caller has read from Config.Now.
// Most shards have a batch that waits, and reading the clock for each took 3% of a node's CPU.
func (s *Shard) Waits(now uint64) bool {
	return len(s.broadcasts.queue) == 0 && s.batches.open.waits(now)
}

// Join flushes a batch that has waited long enough. Call it in a round that syncs the log anyway.
func (s *Shard) Join(now uint64) {
	if b := s.batches.open; !b.empty() && s.batches.flight == nil && millis.Elapsed(now, b.since, time.Duration(b.wait.join)*time.Millisecond) {
		b.eager = true
		s.Flush()
	}
}

// Pause returns how long a shard that is Pending can do without Flush.
func (s *Shard) Pause(now uint64) time.Duration {
	switch p := &s.batches; {
	case p.held.is:
		return heldPause
	case p.flight != nil || !s.Leading():
		return limits.RideDelay // the commit wakes the loop
	case p.open.waits(now):
		return time.Duration(p.open.since+p.open.wait.flush-now) * time.Millisecond
	}
	return 0
}

// heldPause is the time between two attempts at a batch that Raft refuses.
const heldPause = 10 * time.Millisecond

// Behind reports whether the last Tick may have left work for the next.
func (s *Shard) Behind() bool {
	if !s.Leading() {
		return false
	}
	for i := range s.jobs {
		if s.jobs[i].started < s.jobs[i].committed {
			return true
		}
	}
	return s.actors.wheel.Behind() || s.evictor.ended != nil || len(s.quarantine.records) > 0
}
