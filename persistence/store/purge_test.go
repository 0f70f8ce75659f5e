package store

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dgraph-io/badger/v4"
)

const marker = "planted-marker"

// holders returns the files that contain the marker.
func holders(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if data, _ := os.ReadFile(filepath.Join(dir, e.Name())); bytes.Contains(data, []byte(marker)) {
			names = append(names, e.Name())
		}
	}
	return names
}

// planted opens a store with rows that stay, and rows with the marker in key or value that
// were then deleted or overwritten. Between the two, it calls between.
func planted(t *testing.T, rows int, between func(*Store)) *Store {
	t.Helper()
	c := small(fastDir(t))
	c.ChunkBytes = mib
	s := open(t, c)
	for i := range rows {
		s.Put(key("k%04d", i), make([]byte, 4000))
		s.Put(key("k%04d-a%s", i, marker), []byte("v"))
		s.Put(key("k%04d-b", i), []byte(marker))
	}
	frozen(t, s)
	between(s)
	for i := range rows {
		s.Delete(key("k%04d-a%s", i, marker))
		s.Put(key("k%04d-b", i), []byte("new"))
	}
	frozen(t, s)
	if len(holders(t, c.Dir)) == 0 {
		t.Fatal("the marker is not on disk before the purge")
	}
	return s
}

func wantPurged(t *testing.T, s *Store, rows int) {
	t.Helper()
	if err := s.Purge(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := holders(t, s.cfg.Dir); len(left) > 0 {
		t.Errorf("the marker is still in %v", left)
	}
	n := 0
	if err := s.Scan(nil, nil, func(_, _ []byte) bool { n++; return true }); err != nil || n != 2*rows {
		t.Errorf("%d rows are left, want %d: %v", n, 2*rows, err)
	}
}

// A small store has only a memtable. A second purge finds nothing, and writes nothing.
func TestPurgeOfAMemTable(t *testing.T) {
	t.Parallel()
	s := planted(t, 3, func(*Store) {})
	wantPurged(t, s, 3)
	frozen(t, s)
	tables := s.db.Tables()
	wantPurged(t, s, 3)
	if !slices.EqualFunc(tables, s.db.Tables(), func(a, b badger.TableInfo) bool { return a.ID == b.ID }) {
		t.Error("a purge with nothing to remove rewrote tables")
	}
}

// A View keeps old versions through compactions, so they reach the last level. Purge waits for
// the View, and then rewrites that level although nothing new overlaps it.
func TestPurgeOfTheLastLevel(t *testing.T) {
	t.Parallel()
	var v *View
	s := planted(t, 1500, func(s *Store) { v, _ = s.View() })
	if err := errors.Join(s.flushMemTable(t.Context()), s.flatten(t.Context(), 0)); err != nil {
		t.Fatal(err)
	}
	if s.discard() != v.ts || len(holders(t, s.cfg.Dir)) < 2 {
		t.Fatal("the View did not keep its rows in several tables")
	}
	go v.Close()
	wantPurged(t, s, 1500)
}

// A node that shuts down, or whose disk is full, stops the compaction and loses nothing.
func TestFlattenStops(t *testing.T) {
	t.Parallel()
	s := planted(t, 3, func(*Store) {})
	wantPurged(t, s, 3)
	if err := s.flushMemTable(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.flatten(ctx, 0); !errors.Is(err, context.Canceled) {
		t.Errorf("after the context ended: %v", err)
	}
	if err := s.flatten(t.Context(), 1<<60); !errors.Is(err, ErrNoSpace) {
		t.Errorf("without space: %v", err)
	}
	s.Put(key("k0000"), nil)
	frozen(t, s)
	wantPurged(t, s, 3)
}

// Rows that vanish during a compaction stop this run and the next.
func TestPurgeNoticesLostRows(t *testing.T) {
	t.Parallel()
	s := planted(t, 3, func(*Store) {})
	lost := false
	s.sync = func(string) error {
		if lost {
			return nil
		}
		lost = true
		c := chunk{s: s}
		c.add(key("k0001"), nil, dead)
		return c.write(s.completed.ts)
	}
	if err := s.Purge(t.Context()); !errors.Is(err, ErrDamaged) {
		t.Fatalf("%v, want ErrDamaged", err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(small(s.cfg.Dir)); !errors.Is(err, ErrDamaged) {
		t.Errorf("the next Open: %v, want ErrDamaged", err)
	}
}
