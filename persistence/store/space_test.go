package store

import (
	"errors"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// A node still serves clients when its free disk space is below the reserve, so it must also be able to restart then.
// TestStartOnANearlyFullDisk in e2e/crashes covers a disk that is too full for a start.
func TestOpenNeedsNoReserve(t *testing.T) {
	s, err := Open(Config{
		Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Metrics: NewMetrics(prometheus.NewRegistry()),
		Reserve: 1 << 60, MemTableBytes: mib,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// Each start adds a table to level 0, and Badger compacts at five. Without room for that, it would die
// with SIGBUS at this start and at every later one.
func TestCompactionsWaitForRoom(t *testing.T) {
	t.Parallel()
	var free atomic.Int64
	free.Store(mib / 2)
	c := small(fastDir(t))
	c.freeBytes = func(string) (int64, error) { return free.Load(), nil }
	for i := range uncompactedLevel0 {
		s := open(t, c)
		if running := s.db.Opts().NumCompactors; running != 0 {
			t.Fatalf("start %d has %d compactors", i, running)
		}
		s.Put(key("k"), key("%d", i))
		frozen(t, s)
		must(t, s.Close())
	}

	// Badger would soon make writes wait for a compaction, and Close would wait for the writes.
	s := open(t, c)
	s.Put(key("k"), key("last"))
	f, _ := s.Freeze()
	err := f.Write(t.Context())
	if s.Thaw(f, err); !errors.Is(err, ErrNoSpace) {
		t.Fatalf("a checkpoint with %d tables in level 0: %v", s.level0(), err)
	}

	free.Store(100 * mib)
	frozen(t, s)
	waittest.Until(t, "level 0 is compacted", func() bool { return s.level0() == 0 })

	free.Store(mib / 2)
	if frozen(t, s); s.db.Opts().NumCompactors != 0 {
		t.Error("the compactors keep running on a disk that has filled up")
	}
}
