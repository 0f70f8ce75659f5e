package store

import (
	"context"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A node may restart with less memory after a crash. Badger ends the process if a log overflows the memtable into which it is replayed.
func TestSmallMemTablesOpenAfterACrashWithLargeOnes(t *testing.T) {
	const rows = 14 // about 14 MiB, which is more than fits into a small memtable
	write := func(s *Store, name string) {
		for i := range rows {
			s.Put(key("%s%d", name, i), make([]byte, limits.RowBytes))
		}
		f, _ := s.Freeze()
		if err := f.Write(context.Background()); err != nil {
			t.Fatal(err)
		}
		s.Thaw(f, nil)
	}
	cfg := small(t.TempDir())
	cfg.MemTableBytes, cfg.ChunkBytes = 0, 0
	write(open(t, cfg), "a")
	cfg.Dir, cfg.SmallMemTables = reopen(t, cfg.Dir), true

	s := open(t, cfg)
	write(s, "b")
	if size := s.db.Opts().MemTableSize; size != smallMemTableBytes {
		t.Errorf("the memtables have %d bytes", size)
	}
	for i := range rows {
		for _, name := range []string{"a", "b"} {
			if value, _, err := s.Get(key("%s%d", name, i)); len(value) != limits.RowBytes {
				t.Errorf("row %s%d has %d bytes (%v)", name, i, len(value), err)
			}
		}
	}

	// After the next crash, the store can open directly with small memtables.
	if err := s.flushMemTable(context.Background()); err != nil {
		t.Fatal(err)
	}
	if logs, err := logPaths(cfg.Dir); err != nil || len(logs) == 0 || s.cfg.logsMayOverflow(logs) {
		t.Errorf("the logs %v count as large (%v)", logs, err)
	}
}
