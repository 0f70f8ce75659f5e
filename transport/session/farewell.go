package session

import (
	"slices"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// farewell is the cursor of a session that has ended. Its acks, and its Detach, may
// have gone to a leader whose term ends before they are durable, however long ago
// they were said. So it is kept until Detached, and said again: at once when the
// shard has moved, after growing pauses otherwise, and with the device's next hello here.
type farewell struct {
	origin *nodepb.Origin
	cursor uint64
	over   bool // answered, or given up

	// See Gateway.clock.
	since int64 // when the session ended
	turn  int64 // when it is looked at next
	next  int64 // before which it is not said again
}

// farewells of a Gateway. Each that is not over is in the map and in one of the
// queues; one that is leaves its queue at the head.
type farewells struct {
	of    map[owner]*farewell
	first []*farewell // their shards have moved
	later []*farewell // in the order of their turns
}

// Farewells says of how many devices whose session has ended the acks are not known
// to be durable.
func (g *Gateway) Farewells() int { return len(g.farewells.of) }

// keepCursor of a session that takes no more acks.
func (g *Gateway) keepCursor(s *session) {
	if s.cursor == 0 {
		return
	}
	w, who, now := &g.farewells, owner{s.user, s.device}, g.clock()
	if f := w.of[who]; f != nil {
		f.cursor, f.since = max(f.cursor, s.cursor), now
		return
	}
	if len(w.first)+len(w.later) >= limits.Farewells {
		g.metrics.GivenUp.WithLabelValues("full").Inc()
		return
	}
	if w.of == nil {
		w.of = map[owner]*farewell{}
	}
	f := &farewell{origin: s.origin(), cursor: s.cursor, since: now, turn: now + renewAfter.Microseconds()}
	w.of[who], w.later = f, append(w.later, f)
}

// detached may answer an earlier session of the device, which had acked less.
func (g *Gateway) detached(m *nodepb.Detached) {
	if f := g.farewells.of[owner{m.GetUser(), m.GetDevice()}]; f != nil && m.GetAcked() >= f.cursor {
		g.farewells.end(f)
	}
}

func (w *farewells) end(f *farewell) {
	f.over = true
	delete(w.of, owner{f.origin.GetUser(), f.origin.GetDevice()})
	if len(w.of) == 0 {
		*w = farewells{} // a map keeps its room for ever
	}
}

// moved puts those first whose actors may be elsewhere now.
func (w *farewells) moved(lived func(user string) bool) {
	w.later = slices.DeleteFunc(w.later, func(f *farewell) bool {
		if f.over || !lived(f.origin.GetUser()) {
			return f.over
		}
		f.next = 0
		w.first = append(w.first, f)
		return true
	})
}

// due says whether take has one.
func (w *farewells) due(now int64) bool {
	return len(w.first) > 0 || len(w.later) > 0 && (w.later[0].over || w.later[0].turn <= now)
}

func (w *farewells) take() *farewell {
	if len(w.first) > 0 {
		return pop(&w.first)
	}
	return pop(&w.later)
}

// repeatCursors that are due, some of them: paced as renewals are.
func (g *Gateway) repeatCursors() {
	w := &g.farewells
	if len(w.of) == 0 {
		return
	}
	g.look()
	now, until := g.clock(), g.at.Add(limits.RenewFor)
	for n := range limits.Renewals {
		if !w.due(now) || n%8 == 7 && !g.now().Before(until) {
			return
		}
		switch f := w.take(); {
		case f.over:
		case now-f.since >= limits.FarewellFor.Microseconds():
			g.metrics.GivenUp.WithLabelValues("unanswered").Inc()
			w.end(f)
		default:
			g.repeatCursor(f, now)
		}
	}
}

// repeatCursor unless it pauses: the answer may be on its way, from a leader whose
// disk is slow. It is queued before it is said, since Tell may call Moved.
func (g *Gateway) repeatCursor(f *farewell, now int64) {
	f.turn = now + renewAfter.Microseconds()
	g.farewells.later = append(g.farewells.later, f)
	if now < f.next {
		return
	}
	f.next = now + min(now-f.since, renewAgain.Microseconds())
	if g.users.Tell(f.origin.GetUser(), &nodepb.Detach{Origin: f.origin, Acked: f.cursor, Again: true}) != nil {
		f.next = 0
	}
}
