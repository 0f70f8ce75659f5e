package store

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/dgraph-io/badger/v4"
)

// Row is a key with its value.
type Row struct{ Key, Value []byte }

// Load writes rows directly to Badger, bypassing the overlay. See "Snapshots" in the package
// comment for the keys that it may be given.
type Load struct{ s *Store }

// Load starts a load. Call it on the loop. The Load's methods may be called from any
// goroutine, one at a time.
func (s *Store) Load() *Load {
	s.empty = false
	return &Load{s}
}

// loadReserves is how many times Config.Reserve a Load leaves free, so that checkpoints can
// still run; without them the Raft log grows. Erase frees more than it writes, so it leaves
// only half a reserve.
const loadReserves = 2

// Write writes rows in synced chunks, with pauses between them. It waits for a running
// checkpoint.
func (l *Load) Write(ctx context.Context, rows []Row) error {
	s := l.s
	c := chunk{s: s}
	for _, r := range rows {
		if len(r.Key) == 0 || len(r.Key) > maxKey || len(r.Value) > s.cfg.maxValue() {
			return fmt.Errorf("store: load: invalid row: key of %d bytes, value of %d bytes", len(r.Key), len(r.Value))
		}
		c.add(r.Key, r.Value, kept)
		if c.bytes < s.cfg.ChunkBytes {
			continue
		}
		if err := s.step(ctx, &c, loadReserves*s.cfg.Reserve, (*Store).syncLogs); err != nil {
			return err
		}
	}
	if len(c.rows) == 0 {
		return nil
	}
	return s.step(ctx, &c, loadReserves*s.cfg.Reserve, (*Store).syncLogs)
}

// Sync makes everything durable that was written.
func (l *Load) Sync() error {
	s := l.s
	s.writer.Lock()
	defer s.writer.Unlock()
	if err := s.ensureWritable(context.Background()); err != nil {
		return err
	}
	return s.syncAndMark()
}

// step writes a chunk under its own version, and then pauses for as long as that took. It
// keeps leave bytes of the file system free.
func (s *Store) step(ctx context.Context, c *chunk, leave int64, sync func(*Store) error) error {
	begun := time.Now()
	if err := s.writeStep(ctx, c, leave, sync); err != nil {
		return err
	}
	sleep(ctx, time.Since(begun), nil)
	return nil
}

func (s *Store) writeStep(ctx context.Context, c *chunk, leave int64, sync func(*Store) error) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if err := s.ensureWritable(ctx); err != nil {
		return err
	}
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	if err := s.ensureReserve(leave, 3*int64(c.bytes)); err != nil {
		return err
	}
	s.ts++
	if err := c.write(s.ts); err != nil {
		return s.fail(err)
	}
	if err := sync(s); err != nil {
		return s.syncFailed(err)
	}
	return nil
}

// eraseRows is how many rows one step of Erase deletes.
const eraseRows = 512

// Erase deletes all rows in Badger whose key starts with prefix, in small unsynced chunks;
// after a crash, call it again. The overlays must hold no such rows, and no more may be
// written. Any goroutine may call it.
func (s *Store) Erase(ctx context.Context, prefix []byte) error {
	from := prefix
	for {
		c := chunk{s: s}
		s.keys(prefix, from, func(key []byte) (next []byte, more bool) {
			c.add(key, nil, dead)
			from = bytes.Clone(key)
			return nil, len(c.rows) < eraseRows
		})
		if len(c.rows) == 0 {
			return nil
		}
		more := len(c.rows) == eraseRows
		if err := s.step(ctx, &c, s.cfg.Reserve/2, func(*Store) error { return nil }); err != nil || !more {
			return err
		}
	}
}

// Prefixes returns the distinct n-byte prefixes of Badger's keys that start with under, in
// ascending order. Any goroutine may call it.
func (s *Store) Prefixes(under []byte, n int) [][]byte {
	var all [][]byte
	s.keys(under, under, func(key []byte) (next []byte, more bool) {
		if len(key) < n {
			return nil, true
		}
		all = append(all, bytes.Clone(key[:n]))
		next = after(key[:n])
		return next, next != nil
	})
	return all
}

// keys calls fn for Badger's keys with the prefix, starting at from, until more is false. fn
// may return a key to seek to.
func (s *Store) keys(prefix, from []byte, fn func(key []byte) (next []byte, more bool)) {
	it := s.read.NewIterator(badger.IteratorOptions{Prefix: prefix})
	defer it.Close()
	for it.Seek(from); it.Valid(); {
		next, more := fn(it.Item().Key())
		switch {
		case !more:
			return
		case next == nil:
			it.Next()
		default:
			it.Seek(next)
		}
	}
}

// after returns the smallest key greater than every key with the prefix, or nil if there is
// none.
func after(prefix []byte) []byte {
	next := bytes.Clone(prefix)
	for i := len(next) - 1; i >= 0; i-- {
		if next[i]++; next[i] != 0 {
			return next[:i+1]
		}
	}
	return nil
}
