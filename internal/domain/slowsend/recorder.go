// Package slowsend finds a node's slowest send, and explains where its time went.
//
// A send carries no trace, because tracing would add cost to fast sends, and a send that times out would never return its
// trace. Instead, the gateway records when a slow [Send] began and ended, and each leader records its own long [Wait]s.
// [Explain] matches the waits against the send's interval. Package node/internal/observer fetches the waits from the shard's
// replicas, and writes the log line.
package slowsend

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Send is a send as its gateway has seen it.
type Send struct {
	To string // a user or a group
	// From is the sender's user id, and is set only for a REST send. Such a send makes requests to the sender's actor
	// before it is forwarded, so waits in the sender's shard also add to its latency.
	From    string
	Outcome string
	// Forwarded is when the send first left for the recipient's actor, or zero if it never did.
	Began, Forwarded, Ended time.Time
	Hook                    time.Duration // time spent in the rules and the before-send hook
	// Retried means that a session has delayed or retried the send because of a leader change.
	Retried bool
}

// Took returns the send's total latency.
func (s Send) Took() time.Duration { return s.Ended.Sub(s.Began) }

// Values of Send.Outcome. A send that was refused has its error code as the outcome instead.
const (
	Sent    = "sent"
	Unknown = "unknown" // the send timed out, or its connection ended
)

// OutcomeOf returns the outcome of a send that ended with f, which may be nil.
func OutcomeOf(f *nodepb.Fault) string {
	switch {
	case f == nil:
		return Sent
	case f.GetReason() == fault.ReasonOutcomeUnknown:
		return Unknown
	}
	return f.GetCode()
}

// Recorder stores a node's slowest send and its recent waits. It is safe for concurrent use. On a nil Recorder, IsSlow
// returns false, and BeginLoad and EndLoad do nothing.
type Recorder struct {
	threshold atomic.Int64
	noted     chan struct{}

	mu      sync.Mutex
	slowest Send
	count   int // slow sends since the last Take
	latest  map[waiter]Wait
	past    []Wait // a ring buffer of up to limits.SlowWaits waits; the oldest is overwritten
	oldest  int    // index of the oldest wait in past, once the buffer is full
}

// NewRecorder returns a Recorder. The caller must call SetThreshold before using it.
func NewRecorder() *Recorder {
	return &Recorder{noted: make(chan struct{}, 1), latest: map[waiter]Wait{}}
}

// SetThreshold sets the time above which a send is slow.
func (r *Recorder) SetThreshold(d time.Duration) { r.threshold.Store(int64(d)) }

// IsSlow reports whether a send that took this long must be passed to Note.
func (r *Recorder) IsSlow(took time.Duration) bool {
	return r != nil && took > time.Duration(r.threshold.Load())
}

// Note counts a slow send, and keeps the send if it is the slowest since the last call of Take.
func (r *Recorder) Note(s Send) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count++; r.count == 1 {
		r.noted <- struct{}{}
	}
	if s.Took() > r.slowest.Took() {
		r.slowest = s
	}
}

// Noted returns a channel that receives a value when the first slow send after each call of Take is noted.
func (r *Recorder) Noted() <-chan struct{} { return r.noted }

// Take returns the slowest send and the number of slow sends, and forgets them.
// Call it once for each value from Noted.
func (r *Recorder) Take() (slowest Send, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slowest, count = r.slowest, r.count
	r.slowest, r.count = Send{}, 0
	return slowest, count
}
