package store

import (
	"context"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/dgraph-io/badger/v4/y"
	"golang.org/x/sys/unix"
)

// evictTables empties the page cache of the store's tables, and reports whether that is possible.
func evictTables(s *Store) bool {
	for _, l := range s.tree.Levels {
		for _, t := range l.Hold(nil, y.KeyWithTs([]byte{0}, math.MaxUint64), math.MaxInt) {
			defer func() { _ = t.DecrRef() }()
			_ = unix.Madvise(t.Data, unix.MADV_DONTNEED)
			_ = unix.Madvise(t.Data, unix.MADV_RANDOM) // the kernel's read-ahead would hide a wrong prediction
			_ = unix.Fadvise(int(t.Fd.Fd()), 0, 0, unix.FADV_RANDOM)
			_ = unix.Fadvise(int(t.Fd.Fd()), 0, 0, unix.FADV_DONTNEED)
			if resident(t.Data, 0, len(t.Data)) {
				return false
			}
		}
	}
	return true
}

// A worker must wait for the disk in system calls and not in page faults, also where a scan passes
// many tombstones or a block has a single row.
func TestWorkersTakeNoPageFaults(t *testing.T) {
	cfg, random := small(t.TempDir()), rand.New(rand.NewPCG(1, 2))
	cfg.ChunkBytes = mib
	for pass := range 2 {
		s := open(t, cfg)
		for i := range 3000 {
			if k := key("%c%04d", 'a'+i/1000, i); pass == 0 {
				s.Put(k, make([]byte, []int{20, 200, 5000}[random.IntN(21)/10]))
			} else if i > 500 && i < 1800 {
				s.Delete(k)
			}
		}
		f, _ := s.Freeze()
		s.Thaw(f, f.Write(context.Background()))
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	s := open(t, cfg)
	if len(s.tree.Levels) == 0 {
		t.Fatal("Badger's levels were not found")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	faults := func(read func(Reader)) int64 {
		if !evictTables(s) {
			t.Skip("this file system keeps its files in memory")
		}
		var before, after unix.Rusage
		e := s.excerpt(nil, false)
		defer e.release()
		_ = unix.Getrusage(unix.RUSAGE_THREAD, &before)
		read(e)
		_ = unix.Getrusage(unix.RUSAGE_THREAD, &after)
		return after.Majflt - before.Majflt
	}
	for _, i := range []int{0, 480, 1200, 2990} {
		k := key("%c%04d", 'a'+i/1000, i)
		for name, read := range map[string]func(Reader){
			"get":  func(r Reader) { _, _, _ = r.Get(k) },
			"scan": func(r Reader) { list(t, r, k[:1], k, 100) },
		} {
			if first := faults(read); first > 0 && faults(read) > 0 { // the first time may load the test's own code
				t.Errorf("the %s at %s waits in page faults", name, k)
			}
		}
	}
}
