package clock

import (
	"log/slog"
	"testing"
	"time"
)

// The clock is set a day forward and back, then slewed. Only time that really passes
// makes anything expire, whichever of the two times is right.
func TestClockJumps(t *testing.T) {
	start := reading{wall: time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC), monotonic: 42 * time.Second}
	r := start
	c := newClock(func() reading { return r }, time.Time{}, slog.New(slog.DiscardHandler))
	const day, hour, minute = 24 * time.Hour, time.Hour, time.Minute
	for _, step := range []struct {
		what            string
		passes, set     time.Duration
		trusted, warned bool
	}{
		{"a minute passes", minute, 0, true, false},
		{"it is set a day forward", minute, day, false, true},
		{"it stays so for a week", 7 * day, 0, false, true},
		{"it is set back", minute, -day, true, false},
		{"it is set a day back", minute, -day, false, true},
		{"and forward again", minute, day, true, false},
		{"it is slewed by a minute", hour, minute, true, false},
		{"a month passes", 30 * day, 0, true, false},
	} {
		r.wall, r.monotonic = r.wall.Add(step.passes+step.set), r.monotonic+step.passes
		want := uint64(0)
		if step.trusted {
			want = uint64(r.wall.UnixMilli())
		}
		if got := c.ExpiryMillis(); got != want || c.jumped.Load() != step.warned {
			t.Errorf("%s: expiry %d, want %d; jumped %v", step.what, got, want, c.jumped.Load())
		}
		stamp, due := r.wall, r.wall
		if unset := start.wall.Add(r.monotonic - start.monotonic); !step.trusted {
			stamp, due = later(stamp, unset), earlier(due, unset)
		}
		if got := c.LatestMillis(); got != uint64(stamp.UnixMilli()) {
			t.Errorf("%s: it stamps with %v, not %v", step.what, time.UnixMilli(int64(got)).UTC(), stamp)
		}
		if got := c.Earliest(); !got.Equal(due) {
			t.Errorf("%s: due %v, not %v", step.what, got, due)
		}
		if left := time.Until(c.Deadline(due.Add(hour))); left > hour || left < hour-minute {
			t.Errorf("%s: an hour takes %v", step.what, left)
		}
	}
}

// A clock behind the last run is not trusted until it catches up or is accepted. A
// restart does not change that.
func TestClockAtStart(t *testing.T) {
	const day, hour, minute = 24 * time.Hour, time.Hour, time.Minute
	lastRun := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	type step struct {
		what        string
		passes, set time.Duration
		accept      bool
		expires     bool
		stamp, due  time.Duration // from the wall clock
		saved       time.Duration // from the wall clock, where expires or saved is not 0
	}
	for name, c := range map[string]struct {
		start time.Duration // from lastRun
		steps []step
	}{
		"no last run":      {0, []step{{what: "at once", expires: true}}},
		"a restart":        {10 * time.Second, []step{{what: "at once", expires: true}}},
		"an hour's outage": {hour, []step{{what: "at once", expires: true}}},
		"corrected by a little while it was down": {-10 * minute, []step{{what: "at once", expires: true}}},
		"a day behind": {-day, []step{
			{what: "at once", stamp: day},
			{what: "an hour later", passes: hour, stamp: day},
			{what: "set to almost then", set: day - 3*hour, stamp: 3 * hour},
			{what: "it comes near the last run", passes: hour, expires: true},
			{what: "and is watched from then on", set: -day, stamp: day, saved: day},
		}},
		"a day behind, and set right": {-day, []step{
			{what: "at once", stamp: day},
			{what: "set", set: day + hour, expires: true},
		}},
		"a day behind, and that is right": {-day, []step{
			{what: "at once", stamp: day},
			{what: "accepted", accept: true, expires: true},
			{what: "permanently", passes: hour, expires: true},
		}},
		"a jump that is accepted": {0, []step{
			{what: "at once", expires: true},
			{what: "a day forward", set: day, due: -day, saved: -day},
			{what: "accepted", accept: true, expires: true},
			{what: "set back", set: -day, stamp: day, saved: day},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := reading{lastRun.Add(c.start), 42 * time.Second}
			before := lastRun
			if name == "no last run" {
				before = time.Time{}
			}
			clock := newClock(func() reading { return r }, before, slog.New(slog.DiscardHandler))
			for _, s := range c.steps {
				r.wall, r.monotonic = r.wall.Add(s.passes+s.set), r.monotonic+s.passes
				if s.accept {
					clock.Accept()
				}
				if got := clock.ExpiryMillis(); (got != 0) != s.expires || s.expires && got != uint64(r.wall.UnixMilli()) {
					t.Errorf("%s: expires by %d, want %v", s.what, got, s.expires)
				}
				if (clock.Warning() == "") != s.expires {
					t.Errorf("%s: it warns %q", s.what, clock.Warning())
				}
				if got := clock.Latest().Sub(r.wall); got != s.stamp {
					t.Errorf("%s: it stamps %v from the wall clock, not %v", s.what, got, s.stamp)
				}
				if got := clock.Earliest().Sub(r.wall); got != s.due {
					t.Errorf("%s: tokens expire %v from the wall clock, not %v", s.what, got, s.due)
				}
				saved, ok := clock.Advance()
				if ok != (s.expires || s.saved != 0) || ok && saved.Sub(r.wall) != s.saved {
					t.Errorf("%s: it keeps %v, %v, with the clock at %v", s.what, saved, ok, r.wall)
				}
			}
		})
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
