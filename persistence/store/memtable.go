package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4"
)

// The fillers are the keys of entries that are no rows. They are too long to be a row's, and are
// always deleted.
//
// Each table that the store adds to level 0 has both, so that it overlaps all others. Badger compacts
// that level up to the first table without an overlap, and does not always keep it in order of age.
// So a narrow table could let a tombstone leave before the row that it hides.
var filler, lastFiller = make([]byte, maxKey+1), bytes.Repeat([]byte{0xff}, maxKey+1)

func isFiller(key []byte) bool { return bytes.Equal(key, filler) || bytes.Equal(key, lastFiller) }

// oldestVersion is for entries that the next compaction to the last level may drop.
const oldestVersion = 1

// flushTimeout bounds how long checkpoints wait for flushMemTable. Badger retries a failed
// flush forever.
const flushTimeout = time.Minute

// flushMemTable moves all that was written into tables, and waits until the memtable logs
// that held it are gone. A read keeps those logs, so every read that began before has ended too.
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
	// Its version tells the table of this memtable from earlier ones.
	c, changed := chunk{s: s}, s.changed
	c.add(filler, nil, dead)
	c.add(lastFiller, nil, dead)
	s.ts++
	if err := c.write(s.ts); err != nil {
		return s.fail(err)
	}
	s.changed = changed
	log, err := s.replaceMemTable(ctx)
	if err != nil {
		return err
	}
	s.pace.isAwaited.Store(true)
	// A crash would replay a log that a reader still holds, and its rows would reappear if
	// their tombstones had been compacted away.
	err = await(ctx, "the removal of a memtable log", func() (bool, error) {
		logs, err := logNumbers(s.cfg.Dir)
		return len(logs) > 0 && logs[0] > log, err
	})
	s.pace.isAwaited.Store(false)
	if err != nil {
		return err
	}
	return s.syncAndMark()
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
		if err := errors.Join(wb.SetEntry(&badger.Entry{Key: filler, Value: padding, ExpiresAt: 1}), wb.Flush()); err != nil {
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
