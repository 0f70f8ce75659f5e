package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/rookery-im/rookery/internal/invariant"
)

// Frozen is the generation that a checkpoint writes.
type Frozen struct {
	s              *Store
	rows           *overlay // read-only until Thaw
	enablesElision bool     // its completion enables elision
	over           time.Duration

	expediteOnce sync.Once
	expedite     chan struct{} // closed by Expedite

	// owned by Write, then by Thaw
	touched bool   // some of it may be in Badger
	ts      uint64 // its version there
}

// Freeze starts a checkpoint: the live overlay becomes read-only and a new one
// begins. It is false while a checkpoint is under way.
func (s *Store) Freeze() (*Frozen, bool) {
	if s.frozen != nil {
		return nil, false
	}
	s.cfg.Metrics.Elided.Add(float64(s.elided))
	s.elided = 0
	f := &Frozen{s: s, rows: s.live, enablesElision: s.replayed, expedite: make(chan struct{})}
	s.frozen, s.live = f, newOverlay(s.cfg.Split)
	s.cfg.Metrics.OverlayBytes.Set(float64(f.rows.bytes))
	if f.rows.rows > 0 {
		s.empty = false
	}
	return f, true
}

// Len is the number of rows and tombstones.
func (f *Frozen) Len() int { return f.rows.rows }

// Bytes is the size, overhead included.
func (f *Frozen) Bytes() int { return f.rows.bytes }

// Spread makes Write take about that long, with even pauses. Call it before Write.
func (f *Frozen) Spread(over time.Duration) { f.over = over }

// Expedite ends the pauses of Write. Call it when the live overlay grows large or other work
// waits for the checkpoint.
func (f *Frozen) Expedite() { f.expediteOnce.Do(func() { close(f.expedite) }) }

// Write writes the generation to Badger and syncs every file. If it returns nil, the
// checkpoint may be recorded in the log. It does not modify the overlay, and any goroutine may
// call it, once. After any error but ErrBroken, a later checkpoint can retry the rows.
func (f *Frozen) Write(ctx context.Context) error {
	s := f.s
	start := time.Now()
	s.writer.Lock()
	err := f.write(ctx)
	s.writer.Unlock()
	s.cfg.Metrics.CheckpointTime.Observe(time.Since(start).Seconds())
	result := "done"
	switch {
	case errors.Is(err, ErrNoSpace):
		result = "no_space"
	case err != nil:
		result = "failed"
	}
	s.cfg.Metrics.Checkpoints.WithLabelValues(result).Inc()
	return err
}

func (f *Frozen) write(ctx context.Context) error {
	s := f.s
	if err := s.ensureWritable(ctx); err != nil {
		return err
	}
	// Twice: the rows themselves, and the tables made of them.
	if err := s.ensureSpace(2 * int64(f.rows.bytes+rowOverhead/2*f.rows.rows)); err != nil {
		return err
	}
	// Each attempt gets its own version, because a row may have another value in the next.
	s.ts++
	f.ts = s.ts
	s.discard()
	if err := f.writeRows(ctx); err != nil {
		return err
	}
	return s.syncAndMark()
}

// fail marks the store as broken until restart. A file that could not be opened was not
// synced either, so that error leaves the store usable.
func (s *Store) fail(err error) error {
	if outOfDescriptors(err) {
		return fmt.Errorf("store: %w", err)
	}
	s.broken = err
	return fmt.Errorf("%w: %w", ErrBroken, err)
}

func (f *Frozen) writeRows(ctx context.Context) error {
	s := f.s
	c := chunk{s: s}
	var err error
	start, rows, size := time.Now(), 0, f.chunkBytes(f.over)
	flush := func() bool {
		begun := time.Now()
		if err = context.Cause(ctx); err != nil {
			err = fmt.Errorf("store: checkpoint: %w", err)
			return false
		}
		// The write-ahead file, the table made of it, and a compaction.
		if err = s.ensureSpace(3 * int64(c.bytes)); err != nil {
			return false
		}
		f.touched = true
		rows += len(c.rows)
		if err = c.write(f.ts); err != nil {
			err = s.fail(err)
			return false
		}
		if err = c.sync(); err != nil {
			err = s.syncFailed(err)
			return false
		}
		f.pause(ctx, time.Since(begun))
		if s.interrupt != nil {
			err = s.interrupt()
		}
		return err == nil
	}
	f.rows.each(func(key []byte, r row) bool {
		c.add(key, r.value, r.state)
		if c.bytes < size {
			return true
		}
		if !flush() {
			return false
		}
		ahead := f.due(rows) - time.Since(start)
		f.pause(ctx, ahead)
		size = f.chunkBytes(ahead)
		return true
	})
	if err == nil && len(c.rows) > 0 {
		flush()
	}
	return err
}

// pacedChunkDivisor shrinks chunks while a checkpoint is ahead of schedule, because a full
// chunk occupies a core for 10 ms.
const pacedChunkDivisor = 8

// chunkBytes returns the next chunk's size, given how far the checkpoint is ahead of schedule.
func (f *Frozen) chunkBytes(ahead time.Duration) int {
	select {
	case <-f.expedite:
	default:
		if ahead > 0 {
			return f.s.cfg.ChunkBytes / pacedChunkDivisor
		}
	}
	return f.s.cfg.ChunkBytes
}

// due returns when, relative to the start, that many rows should have been written.
func (f *Frozen) due(rows int) time.Duration {
	return time.Duration(float64(f.over) * float64(rows) / float64(f.rows.rows))
}

// pause leaves CPU and disk to more urgent work.
func (f *Frozen) pause(ctx context.Context, d time.Duration) { sleep(ctx, d, f.expedite) }

func sleep(ctx context.Context, d time.Duration, expedite <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-expedite:
	case <-ctx.Done():
	}
}

// chunk is what is written to Badger between two checks of free space and context.
type chunk struct {
	s     *Store
	keys  []byte // the keys, concatenated
	rows  []chunkRow
	bytes int

	unsynced int // bytes of earlier chunks
}

// chunkRow is a row of a chunk.
type chunkRow struct {
	value []byte
	state state
	end   int // of the key in names
}

// rowOverhead is roughly what is added to a row in Badger: version, checksum, lengths and a
// memtable node.
const rowOverhead = 96

// add adds a row. Its value must not change until the chunk is written.
func (c *chunk) add(key, value []byte, as state) {
	c.keys = append(c.keys, key...)
	c.rows = append(c.rows, chunkRow{value, as, len(c.keys)})
	c.bytes += len(key) + len(value) + rowOverhead
}

func (c *chunk) write(ts uint64) error {
	c.s.changed = ts
	wb := c.s.db.NewWriteBatchAt(ts)
	defer wb.Cancel()
	c.s.newest.Store(max(ts, c.s.newest.Load()))
	arena := make([]byte, 0, c.bytes-len(c.keys)-(rowOverhead-checksumBytes)*len(c.rows)) // values with their checksums; never grows
	tombstones, from := 0, 0
	for _, r := range c.rows {
		key := c.keys[from:r.end:r.end]
		from = r.end
		if r.state == dead {
			tombstones++
			if err := wb.Delete(key); err != nil {
				return fmt.Errorf("delete: %w", err)
			}
			continue
		}
		at := len(arena)
		arena = appendWithChecksum(arena, key, r.value)
		if err := wb.SetEntry(badger.NewEntry(key, arena[at:len(arena):len(arena)])); err != nil {
			return fmt.Errorf("put: %w", err)
		}
	}
	if err := wb.Flush(); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	c.s.cfg.Metrics.Rows.Add(float64(len(c.rows) - tombstones))
	c.s.cfg.Metrics.Tombstones.Add(float64(tombstones))
	c.unsynced += c.bytes
	c.keys, c.rows, c.bytes = make([]byte, 0, len(c.keys)*9/8), c.rows[:0], 0 // Badger may keep references to the keys
	return nil
}

// sync syncs once a full chunk's worth is unsynced. Linux writes whole folios of a mapped
// file, up to megabytes, so syncing after each small chunk wrote five times as much.
func (c *chunk) sync() error {
	if c.unsynced < c.s.cfg.ChunkBytes {
		return nil
	}
	c.unsynced = 0
	return c.s.syncLogs()
}

// Thaw ends a checkpoint with the result of its Write. After an error, the frozen rows are
// merged back under the live ones.
func (s *Store) Thaw(f *Frozen, err error) {
	invariant.Check(f != nil && s.frozen == f, "store: Thaw of a checkpoint that is not under way")
	s.frozen = nil
	s.cache.epoch++
	if err != nil {
		if f.touched {
			f.rows.clearFresh()
		}
		s.live = f.rows.join(s.live)
	} else {
		s.complete(f.ts)
		s.eliding = s.eliding || f.enablesElision
	}
	s.cfg.Metrics.OverlayBytes.Set(float64(s.live.bytes))
}
