package observe

import (
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Tracer passes the events of one node to its traces. A nil Tracer has none.
type Tracer struct{ traces askers[*Trace] }

// Traced says who was traced at one moment. It never changes, so a core may read it.
type Traced struct{ traces []*Trace }

// Anyone reports whether any trace runs.
func (t Traced) Anyone() bool { return len(t.traces) > 0 }

// Has reports whether one of the users is traced.
func (t Traced) Has(users ...string) bool {
	for _, trace := range t.traces {
		if slices.Contains(users, trace.user) {
			return true
		}
	}
	return false
}

// Traced returns who is traced now.
func (t *Tracer) Traced() Traced {
	if t == nil {
		return Traced{}
	}
	return Traced{t.traces.all()}
}

// Start begins a trace, which the caller must stop.
func (t *Tracer) Start(user string) (*Trace, error) {
	trace := &Trace{user: user}
	return trace, t.traces.add(trace)
}

// Stop ends a trace.
func (t *Tracer) Stop(trace *Trace) { t.traces.remove(trace) }

// Note gives events to the traces of the users whom they name. It never waits for a reader.
func (t *Tracer) Note(events ...Event) {
	for _, trace := range t.Traced().traces {
		for _, e := range events {
			if trace.user == e.From || trace.user == e.To || trace.user == e.User {
				trace.add(e)
			}
		}
	}
}

// Trace queues the events of one user's messages. It drops and counts those above limits.TraceEvents.
type Trace struct {
	user string

	mu      sync.Mutex
	events  []Event
	dropped int
	stored  []Event // the latest of that kind; see identify
}

func (t *Trace) add(e Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.events) >= limits.TraceEvents {
		t.dropped++
		return
	}

	switch e.What {
	case Stored:
		t.stored = append(t.stored[max(0, len(t.stored)+1-limits.TraceEvents):], e)
	case Pushed, NotPushed:
		t.identify(&e)
	default:
	}
	e.Time = time.Now().UTC()
	t.events = append(t.events, e)
}

// identify names the message of a push job, which knows only its seq. The job runs on the node
// that has stored the entry.
func (t *Trace) identify(push *Event) {
	for _, e := range slices.Backward(t.stored) {
		if e.Seq == push.Seq && e.User == push.User {
			push.ID, push.From, push.Order = e.ID, e.From, e.Order
			return
		}
	}
}

// Take empties the queue. If events were dropped, the last one says how many.
func (t *Trace) Take() []Event {
	t.mu.Lock()
	defer t.mu.Unlock()
	events := t.events
	if t.dropped > 0 {
		events = append(events, Event{Time: time.Now().UTC(), What: Dropped, Lines: t.dropped})
	}
	t.events, t.dropped = nil, 0
	return events
}
