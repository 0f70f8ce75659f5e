package session

import (
	"slices"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// finalAck is the cursor of a session that has ended. Its acks and its Detach may have gone to
// a leader whose term ends before they are durable. So the cursor is kept until Detached
// arrives, and sent again: at once when the shard's leader changes, with the device's next hello on this
// node, and otherwise with growing pauses.
type finalAck struct {
	origin *nodepb.Origin
	cursor uint64
	over   bool // answered, or given up

	// Times, see env.clock.
	since int64 // when the session ended
	turn  int64 // when it is next taken from the queue
	next  int64 // it is not sent again before this
}

// firstRetry is longer than the response to a Detach takes, which waits for limits.RideDelay and limits.LinkDelay.
const firstRetry = 2 * retryRefused

// finalAcks holds the pending final acks. Each is in the map and in one queue. One that is
// over stays in its queue until it reaches the head.
type finalAcks struct {
	*env
	mu    sync.Mutex // held to change of or a cursor, which other loops read
	of    map[deviceKey]*finalAck
	first []*finalAck // their shards have new leaders
	later []*finalAck // in the order of their turns
}

// PendingFinalAcks returns how many ended sessions have acks that are not known to be durable.
func (g *Gateway) PendingFinalAcks() int { return len(g.finalAcks.of) }

// keep stores the cursor of a session that accepts no more acks.
func (w *finalAcks) keep(s *session) {
	if s.cursor == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	who, now := deviceKey{s.user, s.device}, w.clock()
	if f := w.of[who]; f != nil {
		f.cursor, f.since = max(f.cursor, s.cursor), now
		return
	}
	if w.fullFor(s) {
		w.metrics.AbandonedAcks.WithLabelValues("full").Inc()
		return
	}
	if w.of == nil {
		w.of = map[deviceKey]*finalAck{}
	}
	f := &finalAck{origin: s.origin(), cursor: s.cursor, since: now, turn: now + retryRefused.Microseconds(), next: now + firstRetry.Microseconds()}
	w.of[who], w.later = f, append(w.later, f)
}

// fullFor reports whether there is no space for a session's cursor. The acks of an idle session are almost
// certainly durable. So when a million of them end at once, they leave half the space to the others.
func (w *finalAcks) fullFor(s *session) bool {
	space := limits.FinalAcks
	if !s.ackedLately {
		space /= 2
	}
	return len(w.first)+len(w.later) >= space
}

// confirm ends a final ack, unless the response is for an earlier session that had acked less.
func (w *finalAcks) confirm(m *nodepb.Detached) {
	if f := w.of[deviceKey{m.GetUser(), m.GetDevice()}]; f != nil && m.GetAcked() >= f.cursor {
		w.end(f)
	}
}

func (w *finalAcks) end(f *finalAck) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f.over = true
	delete(w.of, deviceKey{f.origin.GetUser(), f.origin.GetDevice()})
	if len(w.of) == 0 {
		w.of, w.first, w.later = nil, nil, nil // a map never shrinks
	}
}

// leaderChanged makes the final acks of the affected users due at once.
func (w *finalAcks) leaderChanged(affected func(user string) bool) {
	w.later = slices.DeleteFunc(w.later, func(f *finalAck) bool {
		if f.over || !affected(f.origin.GetUser()) {
			return f.over
		}
		f.next = 0
		w.first = append(w.first, f)
		return true
	})
}

// due reports whether take has one to return.
func (w *finalAcks) due(now int64) bool {
	return len(w.first) > 0 || len(w.later) > 0 && (w.later[0].over || w.later[0].turn <= now)
}

func (w *finalAcks) take() *finalAck {
	if len(w.first) > 0 {
		return pop(&w.first)
	}
	return pop(&w.later)
}

// retryDue retries a bounded number of the final acks that are due.
func (w *finalAcks) retryDue() {
	if len(w.of) == 0 {
		return
	}
	w.readClock()
	now, until := w.clock(), w.at.Add(limits.ResubscribeTime)
	for n := range limits.Resubscriptions {
		if !w.due(now) || n%8 == 7 && !w.now().Before(until) {
			return
		}
		switch f := w.take(); {
		case f.over:
		case now-f.since >= limits.FinalAckRetry.Microseconds():
			w.metrics.AbandonedAcks.WithLabelValues("unanswered").Inc()
			w.end(f)
		default:
			w.retry(f, now)
		}
	}
}

// retry sends the cursor unless it is backing off: a leader with a slow disk may still
// respond. It queues the ack first, because Tell may call LeaderChanged.
func (w *finalAcks) retry(f *finalAck, now int64) {
	f.turn = now + retryRefused.Microseconds()
	w.later = append(w.later, f)
	if now < f.next {
		return
	}
	f.next = now + min(now-f.since, retryUnanswered.Microseconds())
	if w.users.Tell(f.origin.GetUser(), &nodepb.Detach{Origin: f.origin, Acked: f.cursor, Again: true}) != nil {
		f.next = 0
	}
}
