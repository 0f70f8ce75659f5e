package clock

import (
	"log/slog"
	"testing"
	"time"
)

// A laptop sleeps overnight. That time has really passed, but a clock that is set afterwards
// is still noticed.
func TestSuspendIsNoJump(t *testing.T) {
	r, asleep := reading{wall: time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)}, 5*time.Hour
	c := newClock(countingSuspends(func() reading { return r }, func() time.Duration { return asleep }), time.Time{}, slog.New(slog.DiscardHandler))
	for range 3 {
		r.wall, asleep = r.wall.Add(9*time.Hour), asleep+9*time.Hour
		if c.Jump() != 0 || c.ExpiryMillis() != uint64(r.wall.UnixMilli()) || !c.Earliest().Equal(r.wall) {
			t.Fatalf("after a suspend: %s", c.Warning())
		}
	}
	r.wall = r.wall.Add(2 * time.Hour)
	if got := c.Jump(); got != 2*time.Hour {
		t.Errorf("the clock was set by 2h, and jumped by %v", got)
	}
}
