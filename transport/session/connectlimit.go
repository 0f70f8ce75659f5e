package session

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// connectLimiter limits how often a device may start a session. That costs many times as much
// as a send: an actor is called, the previous session ends, and rows are written.
//
// It stores only the time at which a device's bucket is full again, and only until then (the
// generic cell rate algorithm, ITU-T I.371). A device that connects once and stays costs
// nothing.
type connectLimiter struct {
	mu sync.Mutex // the loops of a node share the limiter

	// Microseconds.
	every int64 // between two connects
	depth int64 // of the bucket

	// Two generations: once young has lasted for the depth of the bucket, every bucket in old is
	// full. The key is a hash of the device, because after a reconnect storm there is an entry for
	// each and pointers would burden the collector. Devices whose hashes collide share a bucket.
	young, old map[uint64]int64
	seed       maphash.Seed
	turn       int64 // when the young one becomes the old one
}

func newConnectLimiter(limit Rate) *connectLimiter {
	a := &connectLimiter{seed: maphash.MakeSeed()}
	a.reset(limit)
	return a
}

// reset sets the rate and fills every bucket, because the stored times rest on the old rate.
func (a *connectLimiter) reset(limit Rate) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.every = max(1, int64(float64(time.Second.Microseconds())/limit.PerSecond))
	a.depth, a.young, a.old, a.turn = a.every*int64(limit.Burst), map[uint64]int64{}, nil, 0
}

// backAfter is how many microseconds a device must stay away to count as Back. It is short, so
// that a second mass reconnect is recognised as one too.
const backAfter = 3_000_000

// take counts a connect, or returns how long the device must wait.
func (a *connectLimiter) take(of deviceKey, now int64) (which Arrival, wait time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rotate(now)
	key := maphash.Comparable(a.seed, of)
	full, known := a.young[key]
	if !known {
		full = a.old[key]
	}
	if full != 0 && full > now-backAfter {
		which = Again
	}
	full = max(full, now) + a.every
	if over := full - now - a.depth; over > 0 {
		return which, time.Duration(over) * time.Microsecond
	}
	if len(a.young) >= limits.RecentConnects/2 {
		a.turn = now // the oldest entries are dropped, which only favours their devices
		a.rotate(now)
	}
	a.young[key] = full
	return which, 0
}

func (a *connectLimiter) forget(now int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rotate(now)
}

func (a *connectLimiter) rotate(now int64) {
	if now < a.turn {
		return
	}
	a.turn = now + a.depth
	if len(a.young)+len(a.old) > 0 {
		a.old, a.young = a.young, map[uint64]int64{}
	}
}
