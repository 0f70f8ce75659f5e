package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// maxPasses limits how often syncAll lists the directory. One or two passes are usual.
const maxPasses = 100

// fsyncCoversMappings reports whether a system's fsync writes out what was stored through a
// shared mapping. POSIX promises that only of msync, so elsewhere Badger calls it after each
// write.
func fsyncCoversMappings(goos string) bool { return goos == "linux" }

// syncAndMark makes everything durable, and records what the files hold. The caller holds
// writer.
func (s *Store) syncAndMark() error {
	if err := s.syncAll(); err != nil {
		return s.syncFailed(err)
	}
	if err := writeMarks(s.cfg.Dir, &s.order); err != nil {
		return s.syncFailed(err)
	}
	return nil
}

// syncAll makes durable everything that was written to Badger before the call.
//
// Badger's own Sync covers only the active memtable log, not full logs that are waiting to be
// flushed. So syncAll syncs every file in the directory by name.
//
// Badger writes its logs through shared mappings. On Linux these are the page
// cache itself, the first store to a clean page marks it dirty in the file's
// index (its write protection faults), and fsync by any descriptor of the file
// writes out what is marked, as msync does, which is fsync over a range. Badger
// has stored everything into the mapping when a write batch is flushed.
//
// A file that has disappeared was replaced by a table. Badger creates the replacement before
// it removes the original, so the next listing names it. syncAll lists the directory until it
// finds no unsynced file, and then syncs the directory itself.
func (s *Store) syncAll() error {
	start := time.Now()
	done := make(map[string]bool)
	for pass := 0; ; pass++ {
		names, err := s.unsynced(done)
		if err != nil {
			return fmt.Errorf("list: %w", err)
		}
		if len(names) == 0 {
			break
		}
		if pass == maxPasses {
			return fmt.Errorf("sync: %d passes and still new files, such as %s", pass, names[0])
		}
		for _, name := range names {
			if err := s.sync(filepath.Join(s.cfg.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("sync: %w", err)
			}
			done[name] = true
		}
	}
	if err := s.sync(s.cfg.Dir); err != nil {
		return fmt.Errorf("sync folder: %w", err)
	}
	s.cfg.Metrics.FilesSynced.Add(float64(len(done)))
	s.cfg.Metrics.SyncTime.Observe(time.Since(start).Seconds())
	return nil
}

// syncLogs syncs Badger's memtable logs after a chunk. Otherwise syncAll would write a whole
// checkpoint at once, and the Raft log's syncs would wait behind it.
func (s *Store) syncLogs() error {
	logs, err := logPaths(s.cfg.Dir)
	if err != nil {
		return fmt.Errorf("list: %w", err)
	}
	for _, path := range logs {
		if err := s.sync(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("sync: %w", err)
		}
	}
	return nil
}

// logPaths returns the paths of a directory's memtable logs.
func logPaths(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var paths []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), memSuffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

const tableSuffix = ".sst"

// unsynced lists the files that are neither in done nor tables synced before:
// a table never changes and its number is not used again.
func (s *Store) unsynced(done map[string]bool) ([]string, error) {
	entries, err := os.ReadDir(s.cfg.Dir)
	if err != nil {
		return nil, err
	}
	var names []string
	tables := make(map[string]bool)
	for _, e := range entries {
		name := e.Name()
		if strings.HasSuffix(name, tableSuffix) && (done[name] || s.tables[name]) {
			tables[name] = true
		} else if e.Type().IsRegular() && !done[name] {
			names = append(names, name)
		}
	}
	s.tables = tables
	return names, nil
}

// syncFile syncs a file or folder by its name.
func syncFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	err = f.Sync()
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}
