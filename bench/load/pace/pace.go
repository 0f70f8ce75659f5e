// Package pace schedules the sends of an open loop. The schedule is fixed in advance, so a slow
// server cannot slow it down, and latency counts from the scheduled time. This avoids coordinated
// omission. The package is pure.
package pace

import (
	"math"
	"math/rand/v2"
	"time"
)

// Schedule yields the times of a Poisson process, which models many independent senders, and the
// sender for each time. Senders take turns in an order that is reshuffled each round, so that all
// send about equally often.
type Schedule struct {
	rng   *rand.Rand
	mean  float64 // ns between two
	at    float64 // ns since the start, of the next
	order []int
	next  int
}

// New makes a schedule of a rate a second over n senders, the same for the same
// seed.
func New(perSecond float64, n int, seed uint64) *Schedule {
	s := &Schedule{rng: rand.New(rand.NewPCG(seed, 0)), mean: float64(time.Second) / perSecond, order: make([]int, n)}
	for i := range s.order {
		s.order[i] = i
	}
	s.next = n
	s.step()
	return s
}

// Next is when the next is due, since the start.
func (s *Schedule) Next() time.Duration { return time.Duration(s.at) }

// Take returns the next send if it is due at now: its scheduled time and its sender. Overdue sends
// are returned one by one, each with its original time.
func (s *Schedule) Take(now time.Duration) (at time.Duration, sender int, ok bool) {
	at = s.Next()
	if at > now || len(s.order) == 0 {
		return 0, 0, false
	}
	if s.next == len(s.order) {
		s.rng.Shuffle(len(s.order), func(i, j int) { s.order[i], s.order[j] = s.order[j], s.order[i] })
		s.next = 0
	}
	sender = s.order[s.next]
	s.next++
	s.step()
	return at, sender, true
}

// step draws the time to the next: exponential, so that the count in any time
// is Poisson's.
func (s *Schedule) step() { s.at += -math.Log(1-s.rng.Float64()) * s.mean }
