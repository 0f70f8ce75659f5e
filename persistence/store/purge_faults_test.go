package store

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4/table"
)

// A release that knows no PURGED may use versions again that the file counts as done.
func TestPurgeAfterARollback(t *testing.T) {
	t.Parallel()
	s := planted(t, 1, func(*Store) {})
	for range 10 {
		frozen(t, s)
	}
	wantPurged(t, s, 1)
	must(t, s.Close())
	dir := s.cfg.Dir
	progress, aside := filepath.Join(dir, progressName), filepath.Join(fastDir(t), progressName)
	must(t, os.Rename(progress, aside))

	s = open(t, small(dir))
	s.Put([]byte("x"), []byte(marker))
	frozen(t, s)
	s.Delete([]byte("x"))
	frozen(t, s)
	must(t, s.Close())
	m, err := readMarks(dir)
	must(t, err)
	released, err := json.Marshal(map[string]any{"files": m.Files, "check": m.Check})
	must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, marksName), released, 0o600), os.Rename(aside, progress)))

	s = open(t, small(dir))
	frozen(t, s)
	must(t, s.Close())
	s = open(t, small(dir))
	frozen(t, s)
	wantPurged(t, s, 1)
}

// oneTable opens a store whose only table is in the last level, and has the row "a".
func oneTable(t *testing.T) *Store {
	s := open(t, small(fastDir(t)))
	s.Put([]byte("a"), []byte(marker))
	frozen(t, s)
	toLastLevel(t, s)
	return s
}

// A large checkpoint holds the writer until the compactors make room, so a purge that has
// stopped them must not wait for the writer.
func TestPurgeGivesWayToAStalledCheckpoint(t *testing.T) {
	t.Parallel()
	for _, stray := range []bool{false, true} {
		s := oneTable(t)
		s.Delete([]byte("a"))
		frozen(t, s)
		must(t, s.flushMemTable(t.Context()))
		if stray {
			must(t, os.WriteFile(table.NewFilename(999, s.cfg.Dir), []byte(marker), 0o600))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p := purge{Store: s, upTo: s.completed.ts, seen: map[uint64]bool{}}
		s.writer.Lock()
		err := s.tree.WithoutCompactions(func() error {
			p.purged.Cursor = []byte("a") // so it does not give way between two tables
			for p.level0() < crowdedLevel0 {
				if err := s.flushMemTableLocked(ctx); err != nil {
					s.writer.Unlock()
					return err
				}
			}
			context.AfterFunc(ctx, s.writer.Unlock)
			return p.advance(t.Context())
		})
		if !errors.Is(err, errCrowded) || ctx.Err() != nil {
			t.Fatalf("stray table %v: the purge has waited for the writer: %v", stray, err)
		}
		cancel()
		must(t, s.db.Flatten(1))
		wantPurged(t, s, 0)
	}
}

// After a restart Badger uses the number of a dropped table again. A half-written table with that
// number must not pass for the dropped one.
func TestNumberOfADroppedTableIsReused(t *testing.T) {
	t.Parallel()
	s := oneTable(t)
	old := s.tree.Levels[6].Tables()[0]
	must(t, s.tree.WithoutCompactions(func() error {
		return errors.Join(s.dropTable(6, old), s.awaitRetired(t.Context()))
	}))
	c := small(fastDir(t))
	c.setDefaults()
	must(t, errors.Join(snapshot(s.cfg.Dir, c.Dir), verifyAll(c)))
	must(t, os.WriteFile(table.NewFilename(old.ID(), c.Dir), make([]byte, pageBytes), 0o600))
	open(t, c)
}

// After a compaction within level 0, a tombstone's table may come before that of its row. A table
// between them that has become empty must not let the tombstone leave alone.
func TestPurgeKeepsLevel0Together(t *testing.T) {
	t.Parallel()
	c := blanks(fastDir(t))
	for _, change := range []func(*Store){
		func(s *Store) { s.Put([]byte("k1"), []byte(marker)); s.Put([]byte("k2"), make([]byte, 40000)) },
		func(s *Store) { s.Put([]byte("k1"), make([]byte, 4000)) },
		func(s *Store) { s.Delete([]byte("k1")); s.Put([]byte("k3"), nil) },
	} {
		s := open(t, c)
		change(s)
		frozen(t, s)
		must(t, s.Close())
	}
	s := open(t, c)
	must(t, s.tree.WithoutCompactions(func() error {
		slices.Reverse(s.tree.Levels[0].Tables())
		return nil
	}))
	frozen(t, s)
	wantPurged(t, s, 1)
	toLastLevel(t, s)
	if _, ok, err := s.Get([]byte("k1")); ok || err != nil {
		t.Errorf("the deleted row is back: %v", err)
	}
}
