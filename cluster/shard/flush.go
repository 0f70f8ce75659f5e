package shard

import (
	"context"
	"fmt"
	"time"
)

// flush is a call of Flush that the loop has yet to answer.
type flush struct {
	after  uint64    // number of the checkpoint that must complete
	urgent time.Time // from then on, checkpoints do not pause
	done   chan struct{}
}

// Changes returns a number that grows whenever a replica's log or rows change. Any goroutine
// may call it.
func (s *Set) Changes() uint64 { return s.changeCount.Load() }

// Flush returns when all that was applied before the call is in a completed checkpoint, and
// so is the deletion of every unused key space. It hurries checkpoints once hurryAfter has
// passed. Call it off the loop, one call at a time.
func (s *Set) Flush(ctx context.Context, hurryAfter time.Duration) error {
	done := make(chan struct{})
	s.background.onLoop(func() {
		s.flush = &flush{after: s.checkpoint.begun + 1, urgent: s.config.Now().Add(hurryAfter), done: done}
	})
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("shard: wait for a checkpoint: %w", context.Cause(ctx))
	}
}

// advanceFlush asks for the checkpoint that Flush waits for, or lets it return.
func (s *Set) advanceFlush() {
	f, c := s.flush, &s.checkpoint
	if f == nil {
		return
	}
	for _, w := range s.spaces.garbage {
		f.after = max(f.after, w.after)
	}
	switch {
	case c.done < f.after:
		c.wanted = c.begun < f.after
		if c.frozen != nil && !s.config.Now().Before(f.urgent) {
			c.frozen.Expedite()
		}
	case len(s.spaces.garbage) == 0 && !s.spaces.erasing:
		close(f.done)
		s.flush = nil
	}
}

// keySpaceErased notes deletions that bypassed the overlay. The store keeps the deleted rows
// until a later checkpoint has completed.
func (s *Set) keySpaceErased() {
	s.changeCount.Add(1)
	if s.flush != nil {
		s.flush.after = s.checkpoint.begun + 1
	}
}
