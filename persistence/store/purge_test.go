package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	dto "github.com/prometheus/client_model/go"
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
	plant(t, s, rows, between)
	return s
}

func plant(t *testing.T, s *Store, rows int, between func(*Store)) {
	t.Helper()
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
	if len(holders(t, s.cfg.Dir)) == 0 {
		t.Fatal("the marker is not on disk before the purge")
	}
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
	toLastLevel(t, s)
	if s.discard() != v.ts || len(holders(t, s.cfg.Dir)) < 2 {
		t.Fatal("the View did not keep its rows in several tables")
	}
	go v.Close()
	wantPurged(t, s, 1500)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// toLastLevel compacts everything. Badger leaves level 0 alone while it has few tables, and no other level has any.
func toLastLevel(t *testing.T, s *Store) {
	t.Helper()
	for flushed := false; !flushed || s.db.Levels()[0].NumTables > 0; flushed = true {
		must(t, errors.Join(s.flushMemTable(t.Context()), s.db.Flatten(1)))
	}
}

// blanks is a configuration in which the keys that end in a digit may stay.
func blanks(dir string) Config {
	c := small(dir)
	c.ChunkBytes = mib
	c.KeyMayStay = func(key []byte) bool { return key[len(key)-1] <= '9' }
	return c
}

// oldRows opens a purged store with rows of 2 kB in the last level. It then deletes ten of them, far apart.
func oldRows(t *testing.T, rows int) *Store {
	t.Helper()
	s := open(t, blanks(fastDir(t)))
	for i := range rows {
		value := bytes.Repeat([]byte("v"), 2000)
		if i%(rows/10) == 7 {
			copy(value[1000:], marker)
		}
		s.Put(key("k%05d", i), value)
	}
	frozen(t, s)
	toLastLevel(t, s)
	frozen(t, s)
	must(t, s.Purge(t.Context()))
	for i := 7; i < rows; i += rows / 10 {
		s.Delete(key("k%05d", i))
	}
	frozen(t, s)
	return s
}

func TestPurgeCostsWhatWasDeleted(t *testing.T) {
	t.Parallel()
	for _, rows := range []int{500, 5000} {
		s := oldRows(t, rows)
		wantPurged(t, s, (rows-10)/2)
		var m dto.Metric
		must(t, s.cfg.Metrics.PurgeBytes.Write(&m))
		if n := m.GetCounter().GetValue(); n == 0 || n > 10*4*pageBytes {
			t.Errorf("erasing 10 of %d rows wrote %v bytes", rows, n)
		}
		_, err := s.Maintain(t.Context())
		must(t, err)
	}
}

// Space returns although each purge finds only a little.
func TestPurgeReturnsSpace(t *testing.T) {
	t.Parallel()
	s := oldRows(t, 500)
	for round := range 3 {
		for i := range 50 {
			s.Delete(key("k%05d", 50*round+i))
		}
		frozen(t, s)
		must(t, s.Purge(t.Context()))
	}
	if size := s.db.Levels()[6].Size; size > 360*2100 {
		t.Errorf("343 rows of 2 kB take %d bytes", size)
	}
}

var errCut = errors.New("the power is cut")

// The power fails in every run, while the first table is being blanked. Each run still gets further.
func TestPurgeResumes(t *testing.T) {
	t.Parallel()
	s := oldRows(t, 3000)
	var cursor []byte
	for run := 0; ; run++ {
		s.interrupt = func() error { return errCut }
		if err := s.Purge(t.Context()); err == nil && run > 0 { // Badger's compactors decide how many tables there are
			break
		} else if !errors.Is(err, errCut) || run > 10 {
			t.Fatalf("run %d: %v", run, err)
		}
		dir := fastDir(t)
		must(t, snapshot(s.cfg.Dir, dir))
		tear(t, dir)
		c := blanks(dir)
		c.ReadOnly = true
		open(t, c)
		s = open(t, blanks(dir))
		if bytes.Compare(s.purged.Cursor, cursor) <= 0 {
			t.Fatalf("run %d ended at %q, and the one before at %q", run, s.purged.Cursor, cursor)
		}
		cursor = s.purged.Cursor
		frozen(t, s)
	}
	wantPurged(t, s, 2990/2)
}

// tear writes half of each page of the journal.
func tear(t *testing.T, dir string) {
	t.Helper()
	var j journal
	must(t, readRecord(filepath.Join(dir, journalName), &j))
	for at, page := range j.Pages {
		j.Pages[at] = page[:len(page)/2]
	}
	if err := j.write(dir); !errors.Is(err, os.ErrNotExist) { // a compaction may have taken the table
		must(t, err)
	}
}

// Neither blanking nor rewriting gives a damaged block a valid checksum.
func TestPurgeNoticesDamage(t *testing.T) {
	t.Parallel()
	for _, mayStay := range []bool{true, false} {
		s := oldRows(t, 500)
		s.cfg.KeyMayStay = func([]byte) bool { return mayStay }
		path := table.NewFilename(s.db.Tables()[len(s.db.Tables())-1].ID, s.cfg.Dir)
		data, err := os.ReadFile(path)
		must(t, err)
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(t, err)
		_, err = f.WriteAt([]byte("x"), int64(bytes.LastIndex(data, []byte(marker))-1))
		must(t, errors.Join(err, f.Close()))
		if err := s.Purge(t.Context()); !errors.Is(err, ErrDamaged) {
			t.Errorf("keys may stay %v: %v, want ErrDamaged", mayStay, err)
		}
	}
}

// Checkpoints fill level 0 faster than the purge gets on. The compactors get turns, and the purge ends.
func TestPurgeUnderHeavyWrites(t *testing.T) {
	t.Parallel()
	s := oldRows(t, 3000)
	s.interrupt = func() (err error) {
		for i := 0; i < 5 && err == nil; i++ {
			err = s.flushMemTable(t.Context())
		}
		return err
	}
	wantPurged(t, s, 2990/2)
}

// Rows come and go at random, between purges, failed purges, compactions and crashes. No row is
// lost or comes back, and after a purge the files hold no other values or private keys.
func TestPurgeAgainstAModel(t *testing.T) {
	t.Parallel()
	seeds := uint64(1)
	if os.Getenv("ROOKERY_TORTURE") != "" {
		seeds = 40
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runPurgeModel(t, seed) })
	}
}

func runPurgeModel(t *testing.T, seed uint64) {
	m := purgeModel{t: t, rng: rand.New(rand.NewPCG(seed, 1)), rows: map[string]string{}}
	m.s = open(t, blanks(fastDir(t)))
	m.change(4000)
	toLastLevel(t, m.s)
	for range 25 {
		m.step()
	}
}

type purgeModel struct {
	t      *testing.T
	rng    *rand.Rand
	s      *Store
	rows   map[string]string
	writes int
}

func (m *purgeModel) change(rows int) {
	private, deletes, first := m.rng.IntN(2) == 0 || m.writes == 0, m.rng.IntN(4), m.rng.IntN(4000)
	for i := range rows {
		n := (first + i) % 4000
		if rows < 100 {
			n = m.rng.IntN(200) * 19
		}
		k := fmt.Sprintf("k%04d", n)
		if n%5 == 0 && private {
			k += fmt.Sprintf("<key%d>", n)
		}
		if m.writes++; m.writes > 4000 && m.rng.IntN(3) < deletes {
			m.s.Delete([]byte(k))
			delete(m.rows, k)
		} else {
			m.rows[k] = fmt.Sprintf("%s<value%d>", strings.Repeat("v", m.rng.IntN(2000)), m.writes)
			m.s.Put([]byte(k), []byte(m.rows[k]))
		}
	}
	frozen(m.t, m.s)
}

func (m *purgeModel) step() {
	m.change([]int{3, 10, 30, 30, 600, 3000}[m.rng.IntN(6)])
	switch m.rng.IntN(8) {
	case 0:
		toLastLevel(m.t, m.s)
	case 1:
		must(m.t, m.s.flushMemTable(m.t.Context()))
	case 2, 3, 4:
		left := m.rng.IntN(4)
		m.s.interrupt = func() error {
			if left--; left < 0 {
				return errCut
			}
			return nil
		}
		if err := m.s.Purge(m.t.Context()); !errors.Is(err, errCut) {
			must(m.t, err)
		}
		if m.s.interrupt = nil; m.rng.IntN(2) == 0 {
			dir := fastDir(m.t)
			must(m.t, errors.Join(snapshot(m.s.cfg.Dir, dir), m.s.Close(), os.RemoveAll(m.s.cfg.Dir)))
			m.s = open(m.t, blanks(dir))
		}
	default:
		ctx, stop := context.WithCancel(m.t.Context())
		var reading sync.WaitGroup
		reading.Go(func() {
			for i := 0; i < 5 && ctx.Err() == nil; i++ {
				m.wantRows()
			}
		})
		err := m.s.Purge(ctx)
		stop()
		reading.Wait()
		must(m.t, err)
		m.wantNothingElse()
	}
	m.wantRows()
}

func (m *purgeModel) wantRows() {
	got := map[string]string{}
	if err := m.s.Scan(nil, nil, func(k, v []byte) bool { got[string(k)] = string(v); return true }); err != nil || !maps.Equal(got, m.rows) {
		m.t.Errorf("the %d rows are not the model's %d: %v", len(got), len(m.rows), err)
	}
}

var tags = regexp.MustCompile(`<(key|value)\d+>`)

func (m *purgeModel) wantNothingElse() {
	live := map[string]bool{}
	for k, v := range m.rows {
		live[k[5:]], live[v[strings.IndexByte(v, '<'):]] = true, true
	}
	entries, err := os.ReadDir(m.s.cfg.Dir)
	must(m.t, err)
	for _, e := range entries {
		data, _ := os.ReadFile(filepath.Join(m.s.cfg.Dir, e.Name()))
		for _, tag := range tags.FindAll(data, -1) {
			if !live[string(tag)] {
				m.t.Fatalf("%s is still in %s", tag, e.Name())
			}
		}
	}
}
