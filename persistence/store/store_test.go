package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fastDir returns a directory in memory if the system has one. Most tests here sync often but do
// not test syncing.
func fastDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "store-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func open(t testing.TB, c Config) *Store {
	t.Helper()
	s, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func key(format string, args ...any) []byte { return fmt.Appendf(nil, format, args...) }

// frozen runs a checkpoint and returns how many rows it had to write.
func frozen(t testing.TB, s *Store) int {
	t.Helper()
	f, ok := s.Freeze()
	if !ok {
		t.Fatal("a checkpoint is under way")
	}
	n := f.Len()
	err := f.Write(context.Background())
	s.Thaw(f, err)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestElision(t *testing.T) {
	dir := fastDir(t)
	s := open(t, small(dir))
	churn := func(s *Store, from, to int) {
		for i := from; i < to; i++ {
			s.PutNew(key("n%d", i), []byte("v"))
			s.Delete(key("n%d", i))
		}
	}
	expect := func(s *Store, want int, why string) {
		t.Helper()
		if got := frozen(t, s); got != want {
			t.Errorf("%d rows to write, want %d: %s", got, want, why)
		}
	}
	churn(s, 0, 10)
	expect(s, 0, "an empty database has nothing to hide")
	s.Put(key("old"), []byte("v"))
	expect(s, 1, "it stays")
	churn(s, 10, 20)
	expect(s, 0, "new keys are nowhere below")
	s.Put(key("p"), []byte("v"))
	s.Delete(key("p"))
	s.Delete(key("old"))
	expect(s, 2, "a Put may be below")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	s = open(t, small(dir))
	churn(s, 20, 30)
	expect(s, 10, "Badger may be ahead of the log")
	churn(s, 30, 40)
	expect(s, 10, "a checkpoint before all was applied again settles nothing")
	s.Replayed()
	churn(s, 40, 50)
	expect(s, 10, "nor does anything before the next")
	churn(s, 50, 60)
	expect(s, 0, "from here on it is sure")
}

// The loop continues while a checkpoint is written. Run this with -race.
func TestWriteBesideTheLoop(t *testing.T) {
	s := open(t, small(fastDir(t)))
	for round := range 5 {
		for i := range 200 {
			s.Put(key("k%d", i), fmt.Appendf(nil, "%d", round))
		}
		f, _ := s.Freeze()
		written := make(chan error, 1)
		go func() { written <- f.Write(context.Background()) }()
		var err error
		for waiting, i := true, 0; waiting; i++ {
			select {
			case err = <-written:
				waiting = false
			default:
			}
			s.PutNew(key("n%d.%d", round, i), []byte("v"))
			s.Delete(key("n%d.%d", round, i))
			s.Delete(key("k%d", i%200))
			s.Put(key("k%d", i%200), fmt.Appendf(nil, "%d", round))
			n := 0
			if err := s.Scan(key("k"), key("k%d", i%200), func(_, v []byte) bool {
				if string(v) != fmt.Sprint(round) {
					t.Fatalf("%q in round %d", v, round)
				}
				n++
				return n < 5
			}); err != nil {
				t.Fatal(err)
			}
			if v, ok, err := s.Get(key("k%d", (i+7)%200)); err != nil || !ok || string(v) != fmt.Sprint(round) {
				t.Fatalf("%q %v %v in round %d", v, ok, err, round)
			}
		}
		if s.Thaw(f, err); err != nil {
			t.Fatal(err)
		}
	}
}

// Badger's Sync leaves out the logs that are full and not yet tables. After
// Write every file that is there was synced, the folder last.
func TestEveryFileIsSynced(t *testing.T) {
	dir := fastDir(t)
	c := small(dir)
	c.ChunkBytes = 64 * mib
	s := open(t, c)
	var synced []string
	s.sync = func(path string) error {
		synced = append(synced, filepath.Base(path))
		return syncFile(path)
	}
	// Badger decides how long a full log stays. It does not know this file, so the file stays.
	full := filepath.Join(dir, "00000"+memSuffix)
	if err := os.WriteFile(full, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for round := range 3 {
		for i := range 2000 { // several memtables
			s.Put(key("k%d.%d", round, i), bytes.Repeat([]byte{1}, 2000+(i%5)*1000))
		}
		synced = nil
		frozen(t, s)
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			name := e.Name()
			// Tables that Badger makes afterwards it syncs itself.
			if !slices.Contains(synced, name) && !s.tables[name] && name != marksName && !strings.HasSuffix(name, tableSuffix) {
				t.Errorf("round %d: %s is not synced", round, name)
			}
		}
		if last := synced[len(synced)-1]; last != filepath.Base(dir) {
			t.Errorf("round %d: %s is synced last, want the folder", round, last)
		}
	}
}

// A log that disappears during the sync was replaced by a table, which must be synced instead.
func TestSyncFindsReplacements(t *testing.T) {
	dir := t.TempDir()
	write := func(name string) {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("1.mem")
	write("2.mem")
	var synced []string
	s := &Store{cfg: small(dir)}
	s.sync = func(path string) error {
		switch filepath.Base(path) {
		case "1.mem":
			write("1.sst")
			os.Remove(filepath.Join(dir, "2.mem"))
		case "1.sst":
			write("2.sst")
			os.Remove(filepath.Join(dir, "1.sst"))
		}
		synced = append(synced, filepath.Base(path))
		return syncFile(path)
	}
	if err := s.syncAll(); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprint([]string{"1.mem", "2.mem", "1.sst", "2.sst", filepath.Base(dir)})
	if fmt.Sprint(synced) != want {
		t.Errorf("synced %v, want %v", synced, want)
	}
	synced = nil
	s.sync = func(path string) error { synced = append(synced, filepath.Base(path)); return nil }
	if err := s.syncAll(); err != nil || fmt.Sprint(synced) != fmt.Sprint([]string{"1.mem", filepath.Base(dir)}) {
		t.Errorf("then synced %v (%v), want no table again", synced, err)
	}
}

// After a failed sync, the next one may succeed without writing the data. So no checkpoint may
// depend on the memtable log whose sync failed.
func TestFailedSyncIsRepaired(t *testing.T) {
	s := open(t, small(fastDir(t)))
	write := func() error {
		f, _ := s.Freeze()
		err := f.Write(context.Background())
		s.Thaw(f, err)
		return err
	}
	io := errors.New("input/output error")
	s.sync = func(string) error { return io }
	s.Put(key("a"), []byte("1"))
	for i := range 2 {
		if err := write(); errors.Is(err, ErrBroken) || !errors.Is(err, io) {
			t.Errorf("try %d: %v", i, err)
		}
	}
	before, _ := logNumbers(s.cfg.Dir)
	s.sync = syncFile
	if err := write(); err != nil {
		t.Fatal(err)
	}
	if after, _ := logNumbers(s.cfg.Dir); after[0] <= before[len(before)-1] {
		t.Errorf("memtable logs %v remain of %v", after, before)
	}
	if v, ok, err := s.Get(key("a")); string(v) != "1" || !ok || err != nil {
		t.Errorf("the row is %q %v %v", v, ok, err)
	}
}

// A full disk kills Badger, so the store must refuse the checkpoint first. Once there is space
// nothing has changed, and new rows are still known to be new.
func TestNoSpace(t *testing.T) {
	s := open(t, small(fastDir(t)))
	s.Put(key("x"), []byte("1"))
	frozen(t, s)
	s.PutNew(key("a"), []byte("1"))
	s.cfg.Reserve = 1 << 60
	f, _ := s.Freeze()
	err := f.Write(context.Background())
	if s.Thaw(f, err); !errors.Is(err, ErrNoSpace) || errors.Is(err, ErrBroken) {
		t.Fatalf("%v, want ErrNoSpace", err)
	}
	s.Delete(key("a"))
	s.Put(key("b"), []byte("2"))
	s.cfg.Reserve = 1
	if n := frozen(t, s); n != 1 {
		t.Errorf("%d rows to write, want 1", n)
	}
}

// ReleaseSpace is called before a checkpoint is refused for lack of space, and only then.
func TestSpaceIsReleasedOnDemand(t *testing.T) {
	s, asked := open(t, small(fastDir(t))), 0
	s.cfg.ReleaseSpace = func() error { asked++; return nil }
	s.Put(key("a"), []byte("1"))
	checkpoint(t, s)
	s.cfg.Reserve = 1 << 60
	if err := s.ensureSpace(1); asked != 1 || !errors.Is(err, ErrNoSpace) {
		t.Errorf("asked %d times: %v", asked, err)
	}
}

// A row that a failed checkpoint may have written is not new any more.
func TestRowOfAFailedCheckpointIsNotElided(t *testing.T) {
	s := open(t, small(fastDir(t)))
	s.PutNew(key("a"), []byte("1"))
	s.interrupt = func() error { return errInterrupted }
	f, _ := s.Freeze()
	err := f.Write(context.Background())
	s.interrupt = nil
	if s.Thaw(f, err); !errors.Is(err, errInterrupted) {
		t.Fatalf("%v, want it interrupted", err)
	}
	s.Delete(key("a"))
	if v, ok, err := s.Get(key("a")); ok || err != nil {
		t.Errorf("deleted and still %q (%v)", v, err)
	}
}

func TestLostDatabaseIsRefused(t *testing.T) {
	c := small(t.TempDir())
	c.Presence = MustExist
	if _, err := Open(c); !errors.Is(err, ErrMissing) {
		t.Errorf("%v, want ErrMissing", err)
	}
	if entries, _ := os.ReadDir(c.Dir); len(entries) != 0 {
		t.Errorf("left %v behind", entries)
	}
}

func TestConfigNamesEveryFault(t *testing.T) {
	err := Config{Presence: 7, Reserve: -1, MemTableBytes: 5}.Validate()
	for _, word := range []string{"Dir", "Logger", "Metrics", "Presence", "Reserve", "MemTableBytes"} {
		if err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("%v does not name %s", err, word)
		}
	}
	if err := small("x").Validate(); err != nil {
		t.Error(err)
	}
}
