package store

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
)

// This file keeps Badger from writing more than the disk has room for.

// ensureSpace refuses a write that would leave less than the reserve. Badger writes through
// mapped sparse files, and the process dies with SIGBUS if a page has no block.
func (s *Store) ensureSpace(need int64) error { return s.ensureReserve(s.cfg.Reserve, need) }

func (s *Store) ensureReserve(reserve, need int64) error {
	err := s.checkFree(reserve, need)
	if errors.Is(err, ErrNoSpace) && s.cfg.ReleaseSpace != nil {
		if shed := s.cfg.ReleaseSpace(); shed != nil {
			return errors.Join(err, shed)
		}
		return s.checkFree(reserve, need)
	}
	return err
}

func (s *Store) checkFree(reserve, need int64) error {
	free, err := s.cfg.freeBytes(s.cfg.Dir)
	if err != nil {
		return fmt.Errorf("store: free space: %w", err)
	}
	if free-need < reserve {
		return fmt.Errorf("%w: %d MiB free in %s, %d MiB needed, %d MiB kept in reserve. Grow the volume, or delete files outside the data directory",
			ErrNoSpace, free/mib, s.cfg.Dir, need/mib, reserve/mib)
	}
	return nil
}

// openMargin is for the small files that Open writes, and the index of a table.
const openMargin = 4 * mib

// CheckSpaceToOpen fails on a disk so full that Badger would die with SIGBUS while it turns the memtable
// logs of these stores into tables. Open needs no more, so that a node which has used up its reserve can restart.
func CheckSpaceToOpen(dirs ...string) error {
	need := int64(openMargin)
	for _, dir := range dirs {
		free, err := freeBytes(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		logs, listErr := logPaths(dir)
		if err = errors.Join(err, listErr); err != nil {
			return fmt.Errorf("store: open: free space: %w", err)
		}

		for _, path := range logs {
			length, _, _ := measure(path, math.MaxInt64) // Open reports a log that cannot be read
			need += length
		}
		if free < need {
			return fmt.Errorf("%w: %d MiB free in %s, %d MiB are needed to open it. Nothing is lost; free some space and start again",
				ErrNoSpace, free/mib, dir, (need+mib-1)/mib)
		}
	}
	return nil
}

// compactorsAtOpen is 0 unless the disk has room for a copy of the whole store. Badger compacts as
// soon as it opens, before the store can see the levels. The first write decides again.
func (c Config) compactorsAtOpen() int {
	free, _ := c.freeBytes(c.Dir) // 0 after an error
	entries, err := os.ReadDir(c.Dir)
	if err != nil {
		return compactors // the store is new, or Badger reports the error
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			free -= info.Size()
		}
	}
	if free < c.Reserve+c.MemTableBytes {
		return 0
	}
	return compactors
}

// uncompactedLevel0 is the number of tables at which writes are refused while the compactors lack room.
// It stays below crowdedLevel0, where a purge would wait for them.
const uncompactedLevel0 = crowdedLevel0 - 2

// compactionNeed returns the free bytes that the next compaction may take.
func (s *Store) compactionNeed() int64 {
	var top, total int64
	for _, level := range s.db.Levels() {
		if total += level.Size; level.Level == 0 || level.IsBaseLevel {
			top += level.Size
		}
	}

	// The next table may join the top levels. A compaction further down takes a few tables, for which the reserve is meant.
	return max(top+s.cfg.MemTableBytes, min(total, s.cfg.Reserve/2))
}

// followRoom runs the compactors only while the disk has room for a compaction, which writes all its
// tables before it deletes any. The caller holds writer.
func (s *Store) followRoom() error {
	need := s.compactionNeed()
	if s.checkFree(0, need) == nil {
		return s.tree.SetCompactors(compactors)
	}
	if err := s.tree.SetCompactors(0); err != nil || s.level0() < uncompactedLevel0 {
		return err
	}
	if err := s.ensureReserve(0, need); err != nil {
		return fmt.Errorf("not enough disk space for a compaction: %w", err)
	}
	return s.tree.SetCompactors(compactors)
}
