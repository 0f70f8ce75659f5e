package guard

import (
	"runtime/pprof"
	"slices"
	"strings"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// spinningCrossings is more than a call makes in a second while it waits for a slow disk. An endless
// loop over rows that are in memory makes far more.
const spinningCrossings = 100_000

// Watch finds the calls that do not end. The zero value is ready for use by any goroutine.
type Watch struct {
	mu        sync.Mutex
	all, free []*Call
}

// sample is what the Watch last saw of a Call.
type sample struct {
	number, crossings uint64
	computing         int // consecutive samples in which that call did not wait for the disk
}

// Take returns a Call that the Watch sees.
func (w *Watch) Take() *Call {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.free) - 1; n >= 0 {
		c := w.free[n]
		w.free = w.free[:n]
		return c
	}
	c := &Call{}
	w.all = append(w.all, c)
	return c
}

// Put takes back a Call that is not running.
func (w *Watch) Put(c *Call) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.free = append(w.free, c)
}

// Sample returns the actors whose calls are stuck. Call it once a second. It counts samples instead of
// reading the clock, so that a paused process does not count.
func (w *Watch) Sample() (stuck []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.all {
		c.mu.Lock()
		actor, now := c.actor, sample{number: c.number, crossings: c.crossings.Load()}
		c.mu.Unlock()

		waitsForDisk := now.crossings%2 == 1 && now.crossings-c.last.crossings < spinningCrossings
		switch {
		case actor == "" || waitsForDisk:
		case now.number == c.last.number:
			now.computing = c.last.computing + 1
		default:
			now.computing = 1
		}

		c.last = now
		if now.computing >= limits.StuckSeconds {
			stuck = append(stuck, actor)
		}
	}
	return stuck
}

// Stacks returns the stacks of the goroutines that are in a call, without the values of arguments.
func Stacks() string {
	var all strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&all, 1) // a Builder does not fail
	outsideCalls := func(stack string) bool { return !strings.Contains(stack, "guard.(*Call).Run") }
	return strings.Join(slices.DeleteFunc(strings.Split(all.String(), "\n\n"), outsideCalls), "\n\n")
}
