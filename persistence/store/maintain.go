package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Maintain verifies tables, up to VerifyBytes of them, and returns how many. Call it from any
// goroutine, one call at a time and before Close. ErrDamaged breaks the store, because the
// next compaction would lose rows permanently.
func (s *Store) Maintain(ctx context.Context) (verified int, err error) {
	if err := s.brokenErr(); err != nil {
		return 0, err
	}
	verified, err = s.verifyNext(ctx)
	switch {
	case errors.Is(err, ErrDamaged):
		return verified, s.failDamaged(err)
	case err != nil:
		return verified, err // the table could not be read; the next call starts with it
	case ctx.Err() != nil:
		return verified, fmt.Errorf("store: maintain: %w", context.Cause(ctx))
	}
	return verified, nil
}

func (s *Store) failDamaged(err error) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	return s.fail(fmt.Errorf("%w. %s", err, recoveryAdvice))
}

// brokenErr returns the error that broke the store, if any.
func (s *Store) brokenErr() error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if s.broken != nil {
		return fmt.Errorf("%w: %w", ErrBroken, s.broken)
	}
	return s.guard.check()
}

// damagedName is a file that describes damage which Open could not find by itself.
const damagedName = "DAMAGED"

func recordDamage(dir, text string) error {
	path := filepath.Join(dir, damagedName)
	return errors.Join(os.WriteFile(path, []byte(text), 0o600), syncFile(path), syncFile(dir))
}

// knownDamage returns the damage that an earlier run recorded.
func knownDamage(dir string) error {
	path := filepath.Join(dir, damagedName)
	text, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("store: open: %w", err)
	}
	return fmt.Errorf("%w: %s says: %s", ErrDamaged, path, text)
}
