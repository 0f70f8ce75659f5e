package unofficial

import (
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
)

// Watcher is told what Badger does. It is called on Badger's goroutines, which wait meanwhile.
type Watcher interface {
	// OpenFailed is called before a failed Open waits for the compactors that it has started.
	OpenFailed()
	// FlushFailed is called before Badger tries again to turn a memtable into a table.
	FlushFailed()
	// Building is called before a compactor writes a table. It writes none that has no keys.
	Building(compactor int, keys uint32)
	// Compacted is called at the end of a compaction.
	Compacted(compactor int, failed bool)
}

// The formats of the log messages that serve as hooks.
const (
	openFailed       = "Received err: %v. Cleaning up..."
	flushFailed      = "error flushing memtable to disk: %v, retrying"
	tableBuilt       = "[%d] LOG Compact. Added %d keys. Skipped %d keys. Iteration took: %v"
	compactionDone   = "[Compactor: %d] Compaction for level: %d DONE"
	compactionFailed = "[Compactor: %d] LOG Compact FAILED with error: %+v: %+v"
	// Flatten logs this on its caller's goroutine, after it has stopped the compactors.
	flattenStep = "Level: %d. %8s Size."
)

// hooks is Badger's logger. It passes each message on before it tells the watcher.
type hooks struct {
	log         badger.Logger
	watcher     Watcher
	whilePaused atomic.Pointer[func()] // set during WithoutCompactions
	pace        atomic.Pointer[func(worked time.Duration)]
}

func (h *hooks) Errorf(format string, args ...any) {
	h.log.Errorf(format, args...)
	h.tell(format, args)
}

func (h *hooks) Warningf(format string, args ...any) {
	h.log.Warningf(format, args...)
	h.tell(format, args)
}

func (h *hooks) Infof(format string, args ...any) {
	if work := h.whilePaused.Load(); work != nil && strings.HasPrefix(format, flattenStep) {
		(*work)()
		runtime.Goexit() // Flatten must not compact. Its deferred call starts the compactors again.
	}
	h.log.Infof(format, args...)
}

func (h *hooks) Debugf(format string, args ...any) {
	h.log.Debugf(format, args...)
	h.tell(format, args)
}

func (h *hooks) tell(format string, args []any) {
	switch format {
	case openFailed:
		h.watcher.OpenFailed()
	case flushFailed:
		h.watcher.FlushFailed()
	case tableBuilt:
		h.watcher.Building(argument[int](args, 0), uint32(argument[uint64](args, 1)))
		if pace := h.pace.Load(); pace != nil {
			(*pace)(argument[time.Duration](args, 3))
		}
	case compactionDone, compactionFailed:
		h.watcher.Compacted(argument[int](args, 0), format == compactionFailed)
	}
}

// argument returns zero for an argument that is missing or has another type.
func argument[T any](args []any, i int) (value T) {
	if i < len(args) {
		value, _ = args[i].(T)
	}
	return value
}

// WithoutCompactions calls work while Badger's compactors are stopped. Badger then changes its
// levels only by adding tables to level 0.
func (t *Tree) WithoutCompactions(work func() error) error {
	t.pausing.Lock()
	defer t.pausing.Unlock()
	return t.pause(work)
}

// PaceCompactions has each goroutine of a compaction call pace after each table, with the time that the table took.
func (t *Tree) PaceCompactions(pace func(worked time.Duration)) { t.hooks.pace.Store(&pace) }

// SetCompactors changes the number of compactors, once the running compactions have ended.
// During WithoutCompactions it does nothing, because the work may be waiting for the caller.
func (t *Tree) SetCompactors(n int) error {
	if !t.pausing.TryLock() {
		return nil
	}
	defer t.pausing.Unlock()
	if *t.compactors == n {
		return nil
	}
	return t.pause(func() error {
		*t.compactors = n
		return nil
	})
}

func (t *Tree) pause(work func() error) error {
	err := errors.New("the compactors of Badger could not be paused") // unless work is called
	paused := func() { err = work() }
	t.hooks.whilePaused.Store(&paused)
	defer t.hooks.whilePaused.Store(nil)

	ended := make(chan struct{})
	go func() { // for Infof to end
		defer close(ended)
		_ = t.db.Flatten(1) // it returns only if work was not called
	}()
	<-ended
	return err
}
