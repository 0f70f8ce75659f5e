package store

import (
	"context"
	"errors"
	"fmt"
)

// Maintenance is what Maintain did.
type Maintenance struct {
	Verified  int // tables
	Flattened bool
}

// Maintain verifies tables and flattens the tree to drop tombstones. Call it off-peak, from
// any goroutine, one call at a time and before Close. VerifyBytes and FlattenMax bound each
// call; a running flatten ignores ctx. ErrDamaged breaks the store, because the next
// compaction would lose rows permanently.
func (s *Store) Maintain(ctx context.Context) (did Maintenance, err error) {
	if err := s.brokenErr(); err != nil {
		return did, err
	}
	did.Verified, err = s.verifyNext(ctx)
	if err != nil && !errors.Is(err, ErrDamaged) {
		return did, err // the table could not be read; the next call starts with it
	}
	if err != nil {
		s.writer.Lock()
		defer s.writer.Unlock()
		return did, s.fail(fmt.Errorf("%w. %s", err, recoveryAdvice))
	}
	if ctx.Err() != nil {
		return did, fmt.Errorf("store: maintain: %w", context.Cause(ctx))
	}
	did.Flattened, err = s.flatten()
	return did, err
}

// brokenErr returns the error that broke the store, if any.
func (s *Store) brokenErr() error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if s.broken != nil {
		return fmt.Errorf("%w: %w", ErrBroken, s.broken)
	}
	return nil
}

// flatten compacts the tree into one level, which drops the tombstones. It skips a tree that
// is already flat.
func (s *Store) flatten() (bool, error) {
	var size int64
	levels := make(map[int]bool)
	for _, t := range s.db.Tables() {
		size += int64(t.OnDiskSize)
		levels[t.Level] = true
	}
	s.cfg.Metrics.TableBytes.Set(float64(size))
	flat := len(levels) < 2 && !levels[0]
	if flat || size > s.cfg.FlattenMax {
		return false, nil
	}
	if err := s.ensureSpace(size); err != nil {
		return false, err
	}
	if err := s.db.Flatten(1); err != nil {
		return false, fmt.Errorf("store: flatten: %w", err)
	}
	return true, nil
}
