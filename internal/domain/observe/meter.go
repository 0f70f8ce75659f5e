package observe

import (
	"context"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Meter adds up the work of one node's actors while somebody measures. A nil Meter is never on.
type Meter struct{ samples askers[*sample] }

// sample is one measurement.
type sample struct {
	mu      sync.Mutex
	ended   bool
	actors  map[Place]Work
	shards  map[Place]Work
	senders map[string]int
	partial bool
}

// On reports whether somebody measures.
func (m *Meter) On() bool { return m != nil && len(m.samples.all()) > 0 }

// Add counts work of an actor. The sender is empty unless the work is the step of a send.
func (m *Meter) Add(actor Place, sender string, w Work) {
	for _, s := range m.samples.all() {
		s.add(actor, sender, w)
	}
}

func (s *sample) add(actor Place, sender string, w Work) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}

	shard := Place{Shard: actor.Shard}
	s.shards[shard] = s.shards[shard].plus(w)
	if sum, known := s.actors[actor]; known || s.hasRoom(len(s.actors)) {
		s.actors[actor] = sum.plus(w)
	}
	if sender != "" && (s.senders[sender] > 0 || s.hasRoom(len(s.senders))) {
		s.senders[sender]++
	}
}

// hasRoom reports whether a table of this size takes another key, and otherwise marks the sample.
func (s *sample) hasRoom(size int) bool {
	s.partial = s.partial || size >= limits.TopActors
	return size < limits.TopActors
}

// Measure counts for a time, and returns the busiest of this node.
func (m *Meter) Measure(ctx context.Context, period time.Duration) (Top, error) {
	s := &sample{actors: map[Place]Work{}, shards: map[Place]Work{}, senders: map[string]int{}}
	if err := m.samples.add(s); err != nil {
		return Top{}, err
	}
	defer m.samples.remove(s)

	select {
	case <-ctx.Done():
		return Top{}, ctx.Err()
	case <-time.After(period):
		return s.end(), nil
	}
}

// end sorts without the lock, for which the loops would wait.
func (s *sample) end() Top {
	s.mu.Lock()
	s.ended = true
	s.mu.Unlock()

	top := Top{Partial: s.partial}
	var total Work
	for place, w := range s.shards {
		top.Shards = append(top.Shards, Load{place, w})
		total = total.plus(w)
	}
	top.Nodes = []Load{{Work: total}}
	for place, w := range s.actors {
		top.Actors = append(top.Actors, Load{place, w})
	}
	top.Rank(s.senders, limits.TopRows)
	return top
}
