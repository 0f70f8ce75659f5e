package clock

import (
	"log/slog"
	"testing"
	"time"
)

func TestCacheAgreesWithItsClock(t *testing.T) {
	now := reading{wall: time.Unix(1_800_000_000, 700_000)}
	c := newClock(func() reading { return now }, time.Time{}, slog.New(slog.DiscardHandler))
	cache := NewCache(c)
	cache.elapsed = func() time.Duration { return now.monotonic }
	for i := range 40 {
		step := 150 * time.Microsecond
		if i == 20 {
			now.wall, step = now.wall.Add(2*maxDrift), time.Millisecond
		}
		now.wall, now.monotonic = now.wall.Add(step), now.monotonic+step
		if latest, expiry := cache.LatestMillis(), cache.ExpiryMillis(); latest != c.LatestMillis() || expiry != c.ExpiryMillis() {
			t.Fatalf("step %d: got %d and %d, want %d and %d", i, latest, expiry, c.LatestMillis(), c.ExpiryMillis())
		}
	}
}
