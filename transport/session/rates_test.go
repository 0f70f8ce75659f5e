package session

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
)

// A device that reconnects continues with the tokens that its buckets had left. Its state is
// dropped once the buckets are full.
func TestRatesOutliveConnections(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Signals = Rate{1, 5} })
	signals := func(n int) (refused int) {
		for i := range n {
			s.write(fmt.Sprintf(`{"ref":%d,"signalTo":{"to":{"user":"bob"},"bytes":"AA=="}}`, i+1))
		}
		return s.count("< {\"ref\":")
	}
	s.attach()
	if n := signals(4); n != 0 {
		t.Fatalf("%d of the first four are refused", n)
	}
	s.g.Closed(7)
	s.attach()
	if n := signals(4); n != 3 {
		t.Errorf("after connecting anew %d of four are refused, want 3", n)
	}
	// The new connection of a takeover is there before the old one has gone.
	s.g.Opened(8, netip.Addr{}, frames.JSON, "")
	s.g.Message(8, frames.JSON, []byte(`{"hello":{"token":"good"}}`+"\n"+`{"ping":{}}`))
	s.g.Closed(7)
	if n := len(s.g.rates.byDevice); n != 1 {
		t.Errorf("%d rate states of one device", n)
	}
	s.g.Closed(8)
	s.g.Sweep()
	if len(s.g.rates.byDevice) != 1 {
		t.Error("forgotten before it is full")
	}
	s.now = s.now.Add(time.Minute)
	s.g.Sweep()
	if len(s.g.rates.byDevice) != 0 || len(s.g.rates.unused) != 0 {
		t.Errorf("%d rate states and %d unused ones are still kept", len(s.g.rates.byDevice), len(s.g.rates.unused))
	}
	s.attach()
	if n := signals(6); n != 1 {
		t.Errorf("after a minute %d of six are refused, want 1", n)
	}
}

// A device that is active again and again does not delay the expiry of other states.
func TestActiveDeviceDoesNotDelayExpiry(t *testing.T) {
	s := newScene(t, nil)
	refill := s.g.cfg.Limits.refill()
	frequent := &rateState{of: deviceKey{"alice", 1}}
	s.g.rates.byDevice[frequent.of] = frequent
	for i := range 100 {
		frequent.users++
		s.g.readClock()
		s.g.rates.release(frequent)
		gone := &rateState{of: deviceKey{"bob", uint32(i)}, users: 1}
		s.g.rates.byDevice[gone.of] = gone
		s.g.rates.release(gone)
		s.now = s.now.Add(refill / 4)
		s.g.Sweep()
	}
	if len(s.g.rates.byDevice) > 5 || len(s.g.rates.unused) > 10 {
		t.Errorf("%d rate states and %d unused ones are kept", len(s.g.rates.byDevice), len(s.g.rates.unused))
	}
	s.now = s.now.Add(refill)
	if s.g.Sweep(); len(s.g.rates.byDevice) != 0 || s.g.rates.unused != nil {
		t.Error("a rate state has not expired")
	}
}

// After a storm all states expire together; they are dropped over several rounds. A step for each sweep would fall behind for good.
func TestRateStatesExpireInSteps(t *testing.T) {
	s := newScene(t, nil)
	const many = 2*expireAtOnce + 1
	for i := range many {
		a := &rateState{of: deviceKey{"alice", uint32(i)}}
		s.g.rates.byDevice[a.of] = a
		s.g.rates.unused = append(s.g.rates.unused, unusedState{rateState: a})
	}
	s.g.rates.peak = many
	s.g.Sweep()
	for left := many; left > 0; s.g.Flush() {
		went := left - len(s.g.rates.byDevice)
		if went == 0 || went > expireAtOnce || len(s.g.rates.unused) != len(s.g.rates.byDevice) {
			t.Fatalf("%d went in one round, %d of %d are left", went, len(s.g.rates.unused), len(s.g.rates.byDevice))
		}
		if left -= went; s.g.Due() != (left > 0) {
			t.Fatalf("due: %v, with %d left", s.g.Due(), left)
		}
	}
	if s.g.rates.unused != nil {
		t.Errorf("capacity for %d is kept", cap(s.g.rates.unused))
	}
	if s.g.rates.peak > shrinkMin {
		t.Errorf("the map has room for %d", s.g.rates.peak)
	}
}

// A bucket gives out no more than its burst plus the refill. A refused request takes nothing, and
// succeeds after the wait.
func TestBucket(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, r := range []Rate{{1, 5}, {128, 1024}, {0.5, 1}, {8, 64}} {
		b := bucket{}
		clock, from, taken, refused := int64(1), int64(1), 0, 0
		for range 20_000 {
			clock += rng.Int64N(int64(2e6/r.PerSecond) + 1)
			n := 1 + rng.IntN(2)
			n = min(n, r.Burst)
			wait := b.take(clock, n, r)
			if wait == 0 {
				taken += n
			} else {
				refused++
				if clock += wait.Microseconds() + 1; b.take(clock, n, r) != 0 {
					t.Fatalf("%v: not even after %v", r, wait)
				}
				taken += n
			}
			if most := float64(r.Burst) + float64(clock-from)/1e6*r.PerSecond; float64(taken) > most+1e-3 {
				t.Fatalf("%v: %d taken, at most %v", r, taken, most)
			}
		}
		if taken == 0 || refused == 0 {
			t.Errorf("%v: %d taken, %d refused", r, taken, refused)
		}
	}
	b := bucket{}
	if b.take(5, 1, Rate{1, 1}) != 0 || b.take(4, 1, Rate{1, 1}) == 0 {
		t.Error("a clock that goes back gives something")
	}
	if wait := b.take(1e6/4+5, 1, Rate{1, 1}); wait != 3*time.Second/4 {
		t.Errorf("a wait of %v", wait)
	}
}
