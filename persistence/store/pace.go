package store

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// compactionPace keeps Badger's compactions from taking the processors from the loops. Badger splits a
// compaction among up to six goroutines that never block, and has no setting for their pace.
type compactionPace struct {
	// The goroutines pause one after another, and so they also work one after another.
	pausing sync.Mutex
	// isAwaited is set while the writer waits for a memtable log, which the guard holds throughout a compaction.
	isAwaited atomic.Bool
	// purge is the context of the running purge, which waits for a compaction even after that context has ended.
	purge atomic.Pointer[context.Context]
}

const (
	// pausePerWork is how many times as long as it has worked a compaction pauses. That leaves it a third of a core.
	pausePerWork = 3
	// urgencyEvery is how often a pause checks whether it must end.
	urgencyEvery = 20 * time.Millisecond
	// urgentLevel0 is the number of tables at which the compactions have fallen behind. Badger begins one at 5.
	urgentLevel0 = uncompactedLevel0 - 1
)

// paceCompaction pauses a goroutine of a compaction that has worked so long on a table.
func (s *Store) paceCompaction(worked time.Duration) {
	s.cfg.Metrics.Compacting.Add(worked.Seconds())

	s.pace.pausing.Lock()
	defer s.pace.pausing.Unlock()
	for left := pausePerWork * worked; left > 0 && !s.compactionIsUrgent(); left -= urgencyEvery {
		time.Sleep(min(left, urgencyEvery))
	}
}

// compactionIsUrgent reports whether a shutdown or a write waits for the running compaction, or soon would. On a
// disk with little room, a slow compaction would also give other files the time to take that room.
func (s *Store) compactionIsUrgent() bool {
	purge := s.pace.purge.Load()
	isStopping := s.db.IsClosed() || purge != nil && (*purge).Err() != nil
	holdsUpWrites := s.pace.isAwaited.Load() || s.level0() >= urgentLevel0
	return isStopping || holdsUpWrites || s.checkFree(s.cfg.Reserve, s.compactionNeed()) != nil
}
