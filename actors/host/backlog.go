package host

import (
	"time"

	"github.com/rookery-im/rookery/internal/overload"
)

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
