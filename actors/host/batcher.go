package host

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/overload"
)

// batcher moves a shard's batches through Raft, one at a time. The open batch
// collects steps while the previous one is in flight.
type batcher struct {
	shard   *Shard
	open    *batch
	flight  *batch
	spare   *batch // for reuse
	settled uint64 // every batch up to this token is applied or lost; tokens never repeat
	held    held
	commits commitTimes
}

// Committed reports that the batch in flight is applied.
func (s *Shard) Committed(token uint64) { s.batches.settle(token) }

// Confirmed reports that this node still led when the read in flight began.
func (s *Shard) Confirmed(token uint64) { s.batches.settle(token) }

// Dropped reports that the batch in flight is certainly not in the log. That
// voids the open batch, and the state of every actor that touched either. Raft drops a
// batch only when this node is losing the lead, so gateways repeat its requests.
func (s *Shard) Dropped(token uint64) {
	p := &s.batches
	if p.flight == nil || p.flight.token != token {
		return
	}
	before := p.settled
	flight, open := p.abandon()
	var out notices.List
	out.Refuse(flight.requests, fault.LeaderChanged())
	out.Refuse(open.requests, fault.LeaderChanged())
	s.roll.begin()
	s.actors.discardAfter(before, &out)
	s.broadcasts.dropTentative()
	p.lose(flight.effects, &out)
	p.lose(open.effects, &out)
	s.relay.outbox.Rollback()
	s.relay.inbox.Rollback()
	s.broadcasts.add(s.resumes.rollback(slices.Concat(flight.resumes, open.resumes)))
	s.jobs.rollback(&s.cfg)
	s.quarantine.abandon(&out)
	s.quarantine.rollback(slices.Concat(flight.owed, open.owed))
	s.cfg.Metrics.dropBatch.Inc()
	s.actors.revive()
	s.detaches.settled()
	out.Send(s.cfg.Gateway)
}

// newest is the token of the last batch that holds anything.
func (p *batcher) newest() uint64 {
	switch {
	case !p.open.empty():
		return p.open.token
	case p.flight != nil:
		return p.flight.token
	}
	return p.settled
}

func (p *batcher) fresh(token uint64) *batch {
	if b := p.spare; b != nil {
		p.spare, b.token = nil, token
		return b
	}
	return &batch{token: token, buffers: p.shard.cfg.System.buffers}
}

func (p *batcher) settle(token uint64) {
	if p.flight == nil || p.flight.token != token || p.shard.failed != nil {
		return
	}
	b := p.flight
	p.flight, p.settled = nil, token
	p.commits.end(p.shard.cfg.Now())
	p.shard.jobs.settle(b)
	p.release(b)
	p.spare = b.reset(0)
	p.shard.actors.revive()
	p.shard.detaches.settled()
}

// abandon gives up the batch in flight and the open one, and returns them.
func (p *batcher) abandon() (flight, open *batch) {
	flight, open = p.flight, p.open
	p.flight, p.spare, p.settled = nil, nil, open.token
	p.open = p.fresh(open.token + 1)
	return flight, open
}

// Backlog returns the inputs that wait in broadcasts, and the mutations that are not committed.
// The mutations count as waiting only while Raft refuses them, as when checkpoints fall behind.
func (s *Shard) Backlog() (broadcast, uncommitted overload.Backlog) {
	if !s.Leading() {
		return broadcast, uncommitted
	}
	age := func(since uint64) time.Duration {
		return time.Duration(max(s.cfg.Now(), since)-since) * time.Millisecond
	}
	if q := &s.broadcasts; len(q.queue) > 0 {
		broadcast = overload.Backlog{Items: q.queued, Wait: age(q.queue[0].since)}
	}
	p := &s.batches
	uncommitted.Items = p.open.count
	if p.flight != nil {
		uncommitted.Items += p.flight.count
	}
	if p.held.is && p.open.count > 0 {
		uncommitted.Wait = age(max(p.held.since, p.open.deadline.Since()))
	}
	return broadcast, uncommitted
}

// CommitTime returns how long the shard's batches take from their proposal to their effects.
func (s *Shard) CommitTime() time.Duration { return s.batches.commits.usual() }

// commitTimes measures the last two batches, in milliseconds.
type commitTimes struct{ began, last, previous uint64 }

func (c *commitTimes) end(now uint64) { c.previous, c.last = c.last, max(now, c.began)-c.began }

// usual returns the shorter of the two times, because a stall delays only one batch.
func (c *commitTimes) usual() time.Duration {
	return time.Duration(min(c.last, c.previous)) * time.Millisecond
}
