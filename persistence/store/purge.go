package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"
)

// Purge rewrites Badger's files without the rows that were deleted or overwritten as of the
// last completed checkpoint. If there are none, it only reads. Reads and checkpoints go on
// meanwhile, but it waits for Views of earlier checkpoints. Call it like Maintain, and never
// beside it.
func (s *Store) Purge(ctx context.Context) error {
	v, ok := s.View()
	if !ok {
		return errors.New("store: purge: no checkpoint has completed")
	}
	defer v.Close()
	before, err := v.count(ctx)
	if err != nil || before.obsolete == 0 {
		return err
	}
	// A compaction would give a damaged block a new, valid checksum.
	if _, err := s.Maintain(ctx); err != nil {
		return err
	}
	if err := await(ctx, "an outgoing snapshot", func() (bool, error) { return s.discard() == v.ts, nil }); err != nil {
		return err
	}
	// Badger compacts a tree that has only level 0 once that has too many tables.
	for flushed := false; !flushed || !s.compactable(); flushed = true {
		if err := s.flushMemTable(ctx); err != nil {
			return err
		}
	}
	flattenErr := s.flatten(ctx, before.bytes)
	if ctx.Err() != nil {
		return flattenErr
	}
	after, err := v.count(ctx)
	switch {
	case err != nil:
		return err
	case after.rows != before.rows:
		return s.compactionLostRows(before.rows, after.rows)
	case flattenErr != nil:
		return flattenErr
	case after.obsolete > 0:
		return fmt.Errorf("store: purge: the compaction left %d obsolete rows", after.obsolete)
	}
	return (&Load{s}).Sync()
}

// census is what Badger holds up to a View's version.
type census struct {
	rows     int
	bytes    int64 // of these rows
	obsolete int   // tombstones and hidden versions
}

func (v *View) count(ctx context.Context) (c census, err error) {
	it := v.txn.NewIterator(badger.IteratorOptions{AllVersions: true})
	defer it.Close()
	if err := v.s.guard.check(); err != nil {
		return c, err
	}
	var last []byte
	for it.Rewind(); it.Valid(); it.Next() {
		if ctx.Err() != nil {
			return c, fmt.Errorf("store: purge: %w", context.Cause(ctx))
		}
		item := it.Item()
		switch {
		case len(item.Key()) > maxKey: // a fence
		case item.IsDeletedOrExpired() || bytes.Equal(item.Key(), last):
			c.obsolete++
		default:
			c.rows++
			c.bytes += item.EstimatedSize()
		}
		last = append(last[:0], item.Key()...)
	}
	return c, nil
}

// fence returns a key that sorts right after key, and is too long to be a row's.
func fence(key []byte) []byte {
	b := make([]byte, maxKey+1)
	copy(b, key)
	return b
}

// oldestVersion is for entries that the next compaction to the last level may drop.
const oldestVersion = 1

// flushTimeout bounds how long checkpoints wait for flushMemTable. Badger retries a failed
// flush forever.
const flushTimeout = time.Minute

// flushMemTable moves all that was written into tables, and waits until the memtable logs
// that held it are gone.
func (s *Store) flushMemTable(ctx context.Context) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if err := s.ensureWritable(ctx); err != nil {
		return err
	}
	return s.flushMemTableLocked(ctx)
}

func (s *Store) flushMemTableLocked(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	if err := s.ensureReserve(s.cfg.Reserve/2, 2*s.cfg.MemTableBytes); err != nil {
		return err
	}
	if err := s.writeFences(); err != nil {
		return s.fail(err)
	}
	log, err := s.replaceMemTable(ctx)
	if err != nil {
		return err
	}
	// A crash would replay a log that a reader still holds, and its rows would reappear if
	// their tombstones had been compacted away.
	if err := await(ctx, "the removal of a memtable log", func() (bool, error) {
		logs, err := logNumbers(s.cfg.Dir)
		return len(logs) > 0 && logs[0] > log, err
	}); err != nil {
		return err
	}
	return s.syncAndMark()
}

// writeFences writes a tombstone into the key range of each table, because Badger rewrites a
// table of the last level only if a higher one overlaps it. The last fence has a new version,
// so it outlives this purge and the next one finds a last level.
func (s *Store) writeFences() error {
	c := chunk{s: s}
	for _, t := range s.db.Tables() {
		c.add(fence(y.ParseKey(t.Left)), nil, dead)
	}
	if err := c.write(oldestVersion); err != nil {
		return err
	}
	s.ts++
	c.add(fence(nil), nil, dead)
	return c.write(s.ts)
}

// replaceMemTable pads the memtable until Badger starts another, and waits for its table. It
// returns the number of its log. Badger's only call that flushes a memtable, DropPrefix,
// blocks all reads until it has compacted the tree.
func (s *Store) replaceMemTable(ctx context.Context) (log int, err error) {
	// Badger truncates a log without syncing the name of the table that replaces it. An open
	// iterator keeps the log.
	hold := s.read.NewIterator(badger.IteratorOptions{})
	defer hold.Close()
	padding := make([]byte, s.cfg.maxValue()/4)
	for {
		logs, err := logNumbers(s.cfg.Dir)
		if err != nil || len(logs) == 0 {
			return 0, errors.Join(errors.New("store: purge: cannot find the memtable log"), err)
		}
		newest := slices.Max(logs)
		if log == 0 {
			log = newest
		} else if newest > log {
			break
		}
		wb := s.db.NewWriteBatchAt(oldestVersion)
		if err := errors.Join(wb.SetEntry(&badger.Entry{Key: fence(nil), Value: padding, ExpiresAt: 1}), wb.Flush()); err != nil {
			return 0, s.fail(fmt.Errorf("pad the memtable: %w", err))
		}
	}
	if err := await(ctx, "the flush of a memtable", func() (bool, error) {
		return slices.ContainsFunc(s.db.Tables(), func(t badger.TableInfo) bool { return t.MaxVersion == s.ts }), nil
	}); err != nil {
		return 0, err
	}
	if err := s.sync(s.cfg.Dir); err != nil {
		return 0, s.syncFailed(fmt.Errorf("sync folder: %w", err))
	}
	return log, nil
}

// compactable reports whether Badger's Flatten would leave level 0 empty.
func (s *Store) compactable() bool {
	tables := s.db.Tables()
	return len(tables) > s.db.Opts().NumLevelZeroTables || slices.ContainsFunc(tables, func(t badger.TableInfo) bool { return t.Level > 0 })
}

// flatten compacts the tree into one level. Before each compaction it checks ctx, and that
// the disk has space for another copy of the rows. It may use half of the reserve, because it
// frees more than it writes.
//
// Badger's Flatten takes no context, and under constant writes it may never end. So it runs
// on a goroutine of its own, which the check ends; its deferred calls restore Badger's state.
func (s *Store) flatten(ctx context.Context, rowBytes int64) error {
	var err error
	check := func() {
		if err = errors.Join(context.Cause(ctx), s.ensureReserve(s.cfg.Reserve/2, rowBytes)); err != nil {
			runtime.Goexit()
		}
	}
	s.beforeCompaction.Store(&check)
	defer s.beforeCompaction.Store(nil)
	var running sync.WaitGroup
	running.Add(1)
	go func() {
		defer running.Done()
		err = s.db.Flatten(1)
	}()
	running.Wait()
	s.measureTables()
	if err != nil {
		return fmt.Errorf("store: purge: compact: %w", err)
	}
	return nil
}

// awaitPause is how often await checks its condition.
const awaitPause = 5 * time.Millisecond

// await waits for something of which Badger or a View gives no notice.
func await(ctx context.Context, what string, done func() (bool, error)) error {
	for {
		ok, err := done()
		if ok && err == nil {
			return nil
		}
		if err = errors.Join(err, context.Cause(ctx)); err != nil {
			return fmt.Errorf("store: purge: wait for %s: %w", what, err)
		}
		sleep(ctx, awaitPause, nil)
	}
}
