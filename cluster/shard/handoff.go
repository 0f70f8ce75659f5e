package shard

import (
	"sync/atomic"
	"time"
)

// handoff keeps the loop running when one of its inline syncs stalls.
//
// The obvious design gives every sync to the committer, which wakes two threads per round.
// Syncing inline takes 17% less CPU per message in the open loop of `rookery bench pairs`. But
// any sync may stall, and pings must still be answered. So a timer watches: if it sees the
// same sync twice, it runs the loop on its own goroutine, and gives it back between two rounds
// once the sync has returned. The round that made the sync only sees a slow disk.
//
//	the sync's number, and whether it is running:
//	   idle(n) → running(n+1) → idle(n+1)   by the loop
//	             running(n+1) → taken       by the timer, which now runs the loop
type handoff struct {
	every   time.Duration
	runLoop func(back func() bool) // Config.RunLoop; nil disables the timer

	state   atomic.Uint64 // the sync's number times 2, plus 1 while it runs; 0 when taken
	watched atomic.Bool   // the timer is armed
	back    atomic.Bool   // the sync has returned, and its goroutine wants the loop back
	home    chan struct{} // signals that the loop was given back
	timer   *time.Timer
	seen    uint64 // owned by the timer: state at its last check
}

func newHandoff(every time.Duration, runLoop func(back func() bool)) *handoff {
	h := &handoff{every: every, runLoop: runLoop, home: make(chan struct{})}
	if runLoop != nil {
		h.watched.Store(true) // before the first check, which may clear it
		h.timer = time.AfterFunc(every, h.check)
	}
	return h
}

// sync runs f on the loop, and returns once the caller owns the loop again. It reports whether
// another goroutine ran the loop meanwhile. wake interrupts that goroutine's wait for events.
func (h *handoff) sync(number uint64, f, wake func()) (handedOff bool) {
	running := number<<1 | 1
	h.state.Store(running)
	if h.runLoop != nil && !h.watched.Load() && h.watched.CompareAndSwap(false, true) {
		h.timer.Reset(h.every)
	}
	f()
	if h.state.CompareAndSwap(running, number<<1) {
		return false
	}
	h.back.Store(true)
	wake()
	<-h.home
	h.back.Store(false)
	return true
}

// check runs periodically while there are syncs. A timer per sync would wake a thread each
// time.
func (h *handoff) check() {
	state := h.state.Load()
	switch {
	case state != h.seen:
		h.seen = state
	case state&1 == 0: // no sync since the last check
		h.watched.Store(false)
		if h.state.Load() == state || !h.watched.CompareAndSwap(false, true) {
			return
		}
	case h.state.CompareAndSwap(state, 0):
		h.runLoop(h.back.Load)
		h.home <- struct{}{}
	}
	h.timer.Reset(h.every)
}

// stop stops the timer. No sync may be running.
func (h *handoff) stop() {
	if h.timer != nil {
		h.timer.Stop()
	}
}
