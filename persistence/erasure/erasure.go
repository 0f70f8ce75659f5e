// Package erasure removes deleted data from a node's files within a set time.
//
// Deleting a row only hides it: its bytes stay in the log entry that wrote it, in log files
// that are kept for reuse, and in the store's tables. A pass removes them:
//
//  1. The log continues in a new file.
//  2. A pause lets lagging followers fetch the entries before that file.
//  3. A checkpoint writes everything that was applied to the store.
//  4. The log removes its earlier files. A follower that still needs them gets a snapshot,
//     unless it is catching up after one.
//  5. The store removes the deleted rows from its tables.
//
// Each step is safe to interrupt, and the last continues where it was. Every start of the node
// leads to a pass. Later passes begin every half of Config.Within, but only if something has changed.
// Every node erases on its own, so none waits for another.
package erasure

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/persistence/raftlog"
)

// DefaultWithin is the default of Config.Within.
const DefaultWithin = time.Hour

const (
	// pauseDivisor gives the pause of step 2, which is also the delay of the first pass and
	// of a retry: five minutes by default.
	pauseDivisor = 12
	// shortPause replaces it when the pass is late, so that a node erases although it often restarts.
	shortPause = 10 * time.Second
	// minTimeout is the least time that steps 1 to 3 may take before they start over.
	minTimeout = 30 * time.Minute
)

// Log is the node's Raft log.
type Log interface {
	// Rotate starts a new segment and returns its number.
	Rotate(context.Context) (uint32, error)
	// Erase removes all files from before that segment.
	Erase(before uint32) error
}

// Replicas are the node's Raft groups.
type Replicas interface {
	// Changes grows whenever their logs or rows change.
	Changes() uint64
	// Flush waits for a checkpoint of all that they have applied, and hurries it once hurryAfter has passed.
	Flush(ctx context.Context, hurryAfter time.Duration) error
}

// Config configures an Eraser. All fields are required.
type Config struct {
	// Within is how long deleted data may stay on disk.
	Within time.Duration
	// File keeps the time of the last pass for the next run.
	File     string
	Log      Log
	Replicas Replicas
	// Purge removes from the store what its last checkpoint does not show.
	Purge func(context.Context) error
	// Done is told the result of each pass.
	Done   func(error)
	Logger *slog.Logger
}

// Eraser runs the passes of one log and its store.
type Eraser struct {
	cfg   Config
	saved bool // File existed
	clean cleanMark

	within  atomic.Int64
	hurried atomic.Bool   // set by Hurry, until the next pass begins
	changed chan struct{} // ends the wait for the next pass
}

// New returns an Eraser that does not run yet.
func New(cfg Config) *Eraser {
	e := &Eraser{cfg: cfg, changed: make(chan struct{}, 1)}
	e.within.Store(int64(cfg.Within))
	e.clean.at, e.saved = readMark(cfg.File)
	return e
}

// Within returns the current Config.Within.
func (e *Eraser) Within() time.Duration { return time.Duration(e.within.Load()) }

// SetWithin replaces Config.Within. Any goroutine may call it.
func (e *Eraser) SetWithin(within time.Duration) {
	if e.within.Swap(int64(within)) > int64(within) {
		e.wake()
	}
}

// Hurry starts the next pass as soon as possible, and limits the pause within that pass to shortPause. Any goroutine
// may call Hurry.
func (e *Eraser) Hurry() {
	e.hurried.Store(true)
	e.wake()
}

func (e *Eraser) wake() {
	select {
	case e.changed <- struct{}{}:
	default:
	}
}

// awaitPass reports whether the next pass became due before ctx ended.
func (e *Eraser) awaitPass(ctx context.Context, wait time.Duration) bool {
	select {
	case <-time.After(wait):
	case <-e.changed:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Run erases until ctx ends.
func (e *Eraser) Run(ctx context.Context) {
	c, started := e.cfg, time.Now()
	if !e.saved {
		e.saveMark()
	}
	for wait := e.pause(); e.awaitPass(ctx, wait); {
		begun, changes := time.Now(), c.Replicas.Changes()
		if since, current := e.cleanAt(); !current {
			err := e.pass(ctx)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				c.Done(err)
				wait = max(e.Within()/pauseDivisor, time.Second)
				c.Logger.Error("cannot erase deleted data from the disk; will retry", "err", err, "retry_in", wait)
				continue
			}
			e.clean.set(begun, changes)
			c.Done(nil)
			c.Logger.Debug("erased deleted data from the disk", "took", time.Since(begun))
			if age := time.Since(since); since.After(started) && age > e.Within() {
				c.Logger.Warn("erasing deleted data took longer than erase-within allows; raise it, or use a faster disk", "took", age, "erase-within", e.Within())
			}
		}
		e.saveMark()
		wait = e.Within()/2 - time.Since(begun)
	}
}

func (e *Eraser) pause() time.Duration {
	pause := e.Within() / pauseDivisor
	if late := e.Age() > e.Within()/2+2*pause; late || e.hurried.Load() {
		return min(pause, shortPause)
	}
	return pause
}

// pass gives the store as long as it needs.
func (e *Eraser) pass(ctx context.Context) error {
	c, pause := e.cfg, e.pause()
	e.hurried.Store(false)
	limited, cancel := context.WithTimeout(ctx, max(e.Within(), minTimeout))
	defer cancel()
	// A disk too full for a new segment must not keep the store from returning its space.
	segment, logErr := c.Log.Rotate(limited)
	if !sleep(limited, pause) {
		return context.Cause(limited)
	}
	if err := c.Replicas.Flush(limited, pause); err != nil {
		return errors.Join(logErr, err)
	}
	if logErr == nil {
		logErr = c.Log.Erase(segment)
	}
	if err := c.Purge(ctx); err != nil || !errors.Is(logErr, raftlog.ErrHeld) {
		return errors.Join(logErr, err)
	}
	// A new pass would ask for a later segment, which the follower may hold by then.
	c.Logger.Info("erasure is waiting for a follower that is catching up", "err", logErr)
	for errors.Is(logErr, raftlog.ErrHeld) && sleep(ctx, time.Second) {
		logErr = c.Log.Erase(segment)
	}
	return logErr
}

// sleep reports whether the time passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
