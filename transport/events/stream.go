package events

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// blockBytes is the size up to which queued events are joined.
const blockBytes = 16 << 10

// stream is one client.
type stream struct {
	// Immutable.
	id      uint64
	changed chan struct{} // capacity 1; signals a change to the fields below

	mu        sync.Mutex
	blocks    [][]byte // whole events each
	waiting   int      // bytes, that being written included
	aboveLow  bool     // Drained is due when waiting falls to PendingLow
	ending    *ending
	until     time.Time // when lingering ends; zero before the ending
	heartbeat time.Duration
	expires   time.Time
	over      bool // the goroutine has ended
}

// ending is a stream's close code and reason.
type ending struct {
	code   uint16
	reason string
}

// fault is the error for a client whose stream never began.
func (e *ending) fault() *nodepb.Fault {
	switch e.code {
	case closeMalformed:
		return fault.New(fault.InvalidArgument, "", "%s", e.reason)
	case closeUnauthenticated:
		if strings.HasPrefix(e.reason, fault.BannedPrefix) {
			return fault.New(fault.Unauthenticated, fault.ReasonBanned, "%s", e.reason)
		}
		return fault.New(fault.Unauthenticated, "", "%s", e.reason)
	case closeUnlinked:
		return fault.New(fault.Unauthenticated, fault.ReasonDeviceUnlinked, "%s", e.reason)
	default:
		return fault.New(fault.Unavailable, "", "%s", e.reason)
	}
}

func newStream(id uint64) *stream { return &stream{id: id, changed: make(chan struct{}, 1)} }

func (st *stream) notify() {
	select {
	case st.changed <- struct{}{}:
	default:
	}
}

// put queues events. It returns false if that would exceed the limit.
func (st *stream) put(data []byte, low, most int) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.over || st.ending != nil {
		return true
	}
	if st.waiting > 0 && st.waiting+len(data) > most {
		return false
	}
	last := len(st.blocks) - 1
	if last >= 0 && len(st.blocks[last])+len(data) <= blockBytes {
		st.blocks[last] = append(st.blocks[last], data...)
	} else {
		st.blocks = append(st.blocks, slices.Clone(data))
	}
	st.waiting += len(data)
	st.aboveLow = st.aboveLow || st.waiting > low
	st.notify()
	return true
}

func (st *stream) pending() int {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.waiting
}

func (st *stream) admit(heartbeat time.Duration, expires time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.heartbeat, st.expires = heartbeat, expires
	st.notify()
}

func (st *stream) end(e *ending, until time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.ending != nil {
		return
	}
	st.ending, st.until = e, until
	if e.code == closeSlow {
		st.drop()
	}
	st.notify()
}

// drop discards the blocks that the goroutine has not taken. The caller holds the lock.
func (st *stream) drop() {
	for _, b := range st.blocks {
		st.waiting -= len(b)
	}
	st.blocks = nil
}

// take returns the next block or, if there is none, the ending.
func (st *stream) take() ([]byte, *ending) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if len(st.blocks) == 0 {
		return nil, st.ending
	}
	b := st.blocks[0]
	st.blocks[0] = nil
	st.blocks = st.blocks[1:]
	if len(st.blocks) == 0 {
		st.blocks = nil
	}
	return b, nil
}

// wrote records a written block, and reports whether Drained is due.
func (st *stream) wrote(n, low int) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.waiting -= n
	if !st.aboveLow || st.waiting > low || st.ending != nil {
		return false
	}
	st.aboveLow = false
	return true
}

// lingering is the deadline of an ending stream, or zero.
func (st *stream) lingering() time.Time {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.until
}

// times returns the heartbeat interval and the token's expiry.
func (st *stream) times() (heartbeat time.Duration, expires time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.heartbeat, st.expires
}

// began reports whether the first event is queued, and any ending.
func (st *stream) began() (started bool, e *ending) {
	st.mu.Lock()
	defer st.mu.Unlock()
	return len(st.blocks) > 0, st.ending
}

func (st *stream) finish() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.over = true
	st.drop()
}

func (st *stream) isOver() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.over
}
