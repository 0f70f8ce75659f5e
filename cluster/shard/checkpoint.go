package shard

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// The delay before a failed checkpoint is retried doubles from retryFirst to retryMax.
const (
	retryFirst = time.Second
	retryMax   = time.Minute
)

// A routine checkpoint is spread over 1/spreadDivisor of the time since the previous one, and
// expedited once that fraction of the next one has accumulated. Written at full speed it takes
// half a core for seconds, which delays messages on a busy node by hundreds of milliseconds.
const spreadDivisor = 2

// checkpointer is the loop's side of checkpoints.
type checkpointer struct {
	last     time.Time // when the last checkpoint started
	notUntil time.Time // when a failed checkpoint may be retried
	retry    time.Duration
	failed   error // why the last checkpoint failed
	forced   bool
	wanted   bool   // like forced, but at the usual pace
	begun    uint64 // number of the last checkpoint that started
	done     uint64 // number of the last checkpoint that completed

	// while a checkpoint is running
	frozen   Frozen
	marks    []Checkpoint
	points   []snapshotPoint
	logBytes int
}

// snapshotPoint is a group's position at Freeze. Snapshots are sent as of that position.
type snapshotPoint struct {
	group   *RaftGroup
	version uint32
	at      Checkpoint
}

// Checkpoint asks for a checkpoint at the end of the next round that can begin one.
func (s *Set) Checkpoint() { s.checkpoint.forced = true }

// Checkpointing reports whether a checkpoint is running.
func (s *Set) Checkpointing() bool { return s.checkpoint.frozen != nil }

// CheckpointErr returns the error of the last checkpoint, or nil. Until one succeeds, the
// overlay and the log grow up to their limits.
func (s *Set) CheckpointErr() error { return s.checkpoint.failed }

func (s *Set) checkpointDue(now time.Time) bool {
	c := &s.checkpoint
	switch {
	case c.frozen != nil || now.Before(c.notUntil) || len(s.changes) > 0:
		return false
	case c.forced || c.wanted:
		return true
	case !s.appliedSince:
		return false
	}
	return s.config.Store.Bytes() >= s.config.CheckpointBytes ||
		s.logBytes >= s.config.CheckpointLog ||
		now.Sub(c.last) >= s.config.CheckpointEvery
}

// checkpointUrgent reports whether work waits for the running checkpoint: a large part of the
// next one, or an incoming snapshot, which the store only writes between checkpoints.
func (s *Set) checkpointUrgent(c *checkpointer) bool {
	return len(s.receiver.transfers) > 0 || s.config.Store.Bytes() >= s.config.CheckpointBytes/spreadDivisor || s.logBytes-c.logBytes >= s.config.CheckpointLog/spreadDivisor
}

// maybeCheckpoint starts a checkpoint if one is due. Between rounds, the overlay holds exactly
// what every group has applied.
func (s *Set) maybeCheckpoint() {
	c, now := &s.checkpoint, s.config.Now()
	if c.frozen != nil && (c.forced || s.checkpointUrgent(c)) {
		c.frozen.Expedite()
	}
	if !s.checkpointDue(now) {
		return
	}
	frozen, ok := s.config.Store.Freeze()
	if !ok {
		return
	}
	if !c.forced {
		frozen.Spread(min(now.Sub(c.last), s.config.CheckpointEvery) / spreadDivisor)
	}
	c.frozen, c.marks, c.points, c.last, c.forced = frozen, nil, nil, now, false
	c.wanted = false
	c.begun++
	for _, g := range s.order {
		at := g.checkpoint()
		if g.applied > g.checkpointed {
			c.marks = append(c.marks, at)
		}
		if g.Exact() {
			c.points = append(c.points, snapshotPoint{g, g.version, at})
		}
	}
	c.logBytes, s.appliedSince = s.logBytes, false
	marks := c.marks
	s.background.job(WorkCheckpoint, func() func() {
		start := s.config.Now()
		err := writeCheckpoint(s.background.ctx, frozen, s.config.Log, s.config.Node, marks)
		took := s.config.Now().Sub(start)
		return func() { s.finishCheckpoint(took, err) }
	})
}

// writeCheckpoint keeps two orderings. The log records how far ahead the store may get before
// any row is written, and it records the applied indexes only after all rows are on disk.
func writeCheckpoint(ctx context.Context, f Frozen, log Log, node string, marks []Checkpoint) error {
	if err := announce(log, node, marks); err != nil {
		return err
	}
	if err := f.Write(ctx); err != nil {
		return fmt.Errorf("shard: checkpoint: write the store: %w", err)
	}
	if len(marks) == 0 {
		return nil
	}
	if err := log.SaveCheckpoints(marks); err != nil {
		return wrapLog("save checkpoints", err)
	}
	return nil
}

// announce records in the log how far ahead of its checkpoints the store may be from now on.
// Without that, a replica could not send a snapshot after a crash until its whole log was
// applied or replaced. If its peers need that snapshot to form a quorum, it would wait
// forever.
func announce(log Log, node string, marks []Checkpoint) error {
	if len(marks) == 0 {
		return nil
	}
	last := make([]Checkpoint, len(marks))
	for i, m := range marks {
		cp, ok := log.Checkpoint(m.Group)
		if !ok {
			return fmt.Errorf("shard: group %d has no checkpoint", m.Group)
		}
		desc, err := decodeDescriptor(cp.Data, node)
		if err != nil {
			return fmt.Errorf("shard: group %d: decode the checkpoint's replica descriptor: %w", m.Group, err)
		}
		desc.ahead = max(desc.ahead, m.Index)
		if cp.Data, err = desc.encode(); err != nil {
			return fmt.Errorf("shard: group %d: %w", m.Group, err)
		}
		last[i] = cp
	}
	if err := log.SaveCheckpoints(last); err != nil {
		return wrapLog("announce a checkpoint", err)
	}
	return nil
}

func (s *Set) finishCheckpoint(took time.Duration, err error) {
	c := &s.checkpoint
	s.config.Store.Thaw(c.frozen, err)
	c.frozen = nil
	s.config.Metrics.CheckpointSeconds.Observe(took.Seconds())
	if err != nil {
		c.failed = err
		c.retry = min(max(2*c.retry, retryFirst), retryMax)
		c.notUntil = s.config.Now().Add(c.retry)
		s.appliedSince, c.forced = true, true
		s.config.Metrics.CheckpointErrors.Inc()
		s.config.Logger.Error("checkpoint failed; memory use and the log grow until one succeeds", "error", err, "retry", c.retry)
		if errors.Is(err, ErrStoreBroken) {
			// Memory and log would only grow until they are full.
			s.fail(err)
		}
		return
	}
	c.retry, c.failed = 0, nil
	s.logBytes -= c.logBytes
	c.done = c.begun
	for _, m := range c.marks {
		s.groups[m.Group].checkpointed = m.Index
	}
	for _, k := range c.points {
		if k.group.version == k.version {
			k.group.snapshotAt = &k.at
		}
	}
	s.config.Metrics.Checkpoints.Inc()
}
