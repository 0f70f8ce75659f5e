package session

import (
	"sync"
	"time"

	"github.com/rookery-im/rookery/transport/cost"
)

// Connect makes the new Gateways of one node share what they know about each device: its
// rates, and the acks of its ended sessions. A device may reconnect to any loop.
func Connect(gateways []*Gateway) {
	first := gateways[0]
	for _, g := range gateways {
		g.siblings = gateways
		g.start, g.rates.rateTable, g.handshake.limiter = first.start, first.rates.rateTable, first.handshake.limiter
	}
}

// finalCursor returns the highest cursor of the device's ended sessions that may not be
// durable yet, or 0.
func (g *Gateway) finalCursor(of deviceKey) (cursor uint64) {
	for _, sibling := range g.siblings {
		w := &sibling.finalAcks
		w.mu.Lock()
		if f := w.of[of]; f != nil {
			cursor = max(cursor, f.cursor)
		}
		w.mu.Unlock()
	}
	return cursor
}

// budget is a cost.Budget with a lock, because a device's old and new session may be on
// different loops.
type budget struct {
	mu sync.Mutex
	b  cost.Budget
}

func (b *budget) Charge(now time.Time, units float64, l cost.Limit) (overdrawn bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Charge(now, units, l)
}

func (b *budget) Penalize(now time.Time, units float64, offenders int, l cost.Limit) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.b.Penalize(now, units, offenders, l)
}

func (b *budget) Overdrawn(now time.Time, l cost.Limit) bool { return b.Charge(now, 0, l) }

func (b *budget) NearlySpent(now time.Time, l cost.Limit) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.NearlySpent(now, l)
}

func (b *budget) Offender() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Offender()
}

func (b *budget) Warn() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.b.Warn()
}
