package store

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// A compaction that nobody waits for leaves the processors to the loops most of the time.
func TestCompactionPausesAfterATable(t *testing.T) {
	s := open(t, small(fastDir(t)))
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s.paceCompaction(15 * time.Millisecond)
		if paused := time.Since(start); paused != 45*time.Millisecond {
			t.Errorf("after 15 ms of work, the compaction paused for %v", paused)
		}
	})
}

// pausedCompaction returns a store whose compaction has begun a pause of hours.
func pausedCompaction(t *testing.T, free *atomic.Int64) *Store {
	c := small(fastDir(t))
	c.ChunkBytes, c.freeBytes = mib, func(string) (int64, error) { return free.Load(), nil }
	free.Store(1000 * mib)
	s := open(t, c)
	var worked atomic.Int64
	s.tree.PaceCompactions(func(d time.Duration) {
		worked.Add(int64(d))
		s.paceCompaction(time.Hour)
	})

	for i := range 20_000 {
		s.Put(key("k%05d", i), key("value"))
	}
	frozen(t, s)
	for s.level0() < s.db.Opts().NumLevelZeroTables {
		must(t, s.flushMemTable(t.Context()))
	}
	waittest.Until(t, "Badger tells how long a table has taken", func() bool { return worked.Load() > 0 })
	return s
}

// The pace of compactions must not stall writes, use up the disk's room, or hold up a shutdown.
func TestUrgentCompactionDoesNotPause(t *testing.T) {
	t.Parallel()
	checkpoint := func(s *Store) error {
		s.Put(key("k"), make([]byte, 100_000))
		f, _ := s.Freeze()
		err := f.Write(context.Background())
		s.Thaw(f, err)
		return err
	}
	for name, waitForIt := range map[string]func(*Store, *atomic.Int64) error{
		"more tables arrive than Badger accepts": func(s *Store, _ *atomic.Int64) (err error) {
			const checkpointsPerTable = 11
			for range checkpointsPerTable * s.db.Opts().NumLevelZeroTablesStall {
				err = errors.Join(err, checkpoint(s))
			}
			return err
		},
		"the disk fills up": func(s *Store, free *atomic.Int64) error {
			free.Store(mib / 2)
			return checkpoint(s) // which stops the compactors
		},
		"a purge is canceled": func(s *Store, _ *atomic.Int64) error {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			if err := (&purge{Store: s, upTo: s.ts, seen: map[uint64]bool{}}).run(ctx); !errors.Is(err, context.Canceled) {
				return err
			}
			return nil
		},
		"the memtable is flushed": func(s *Store, _ *atomic.Int64) error { return s.flushMemTable(context.Background()) },
		"the store closes":        func(s *Store, _ *atomic.Int64) error { return s.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var free atomic.Int64
			s, ended := pausedCompaction(t, &free), make(chan error, 1)
			go func() { ended <- waitForIt(s, &free) }()
			waittest.Until(t, "the compaction gives way", func() bool { return len(ended) > 0 })
			must(t, <-ended)
		})
	}
}
