package peer

import (
	"slices"
	"sync/atomic"
	"time"
)

// The round trip is measured without messages of its own, which would wake idle nodes. Each Up has
// the sender's clock. Each Down returns the latest such time, plus how long the receiver has held it.

// clock returns the nanoseconds since the Links were made.
func (l *Links) clock() int64 { return int64(time.Since(l.started)) }

// echo is the receiver's part.
type echo struct {
	clock  func() int64
	offset atomic.Int64 // of the sender's time from clock; 0 until it has sent one
}

func (e *echo) heard(sentAt int64) {
	if sentAt != 0 {
		e.offset.Store(sentAt - e.clock())
	}
}

func (e *echo) value() int64 {
	if offset := e.offset.Load(); offset != 0 {
		return e.clock() + offset
	}
	return 0
}

// roundTripSamples is how many measurements a link keeps.
const roundTripSamples = 4

// noteEcho records a round-trip time. The caller holds the link's lock.
func (k *link) noteEcho(echoed int64) {
	if echoed == 0 {
		return
	}
	if len(k.roundTrips) == roundTripSamples {
		k.roundTrips = slices.Delete(k.roundTrips, 0, 1)
	}
	// The two clocks run at slightly different rates, which can outweigh a short round trip.
	k.roundTrips = append(k.roundTrips, max(time.Duration(k.links.clock()-echoed), time.Microsecond))
}

// RoundTrip returns the mean of the recent round-trip times to a peer, or 0 if no open stream has measured it.
func (l *Links) RoundTrip(node string) time.Duration {
	k := l.to(node)
	if k == nil {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.roundTrips) == 0 {
		return 0
	}
	var sum time.Duration
	for _, d := range k.roundTrips {
		sum += d
	}
	return sum / time.Duration(len(k.roundTrips))
}
