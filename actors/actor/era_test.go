package actor

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// counter models an actor's counter, such as a user's seq: each new value is above the last and above StartFloor.
type counter struct {
	ctx           Context
	last, created uint64
}

func newCounter() *counter {
	now := uint64(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli())
	return &counter{ctx: Context{Now: now, Started: now}, created: now}
}

// startAfter advances the clock by d, and then simulates a start of the node.
func (c *counter) startAfter(d time.Duration) {
	c.ctx.Now += uint64(d.Milliseconds())
	c.ctx.Started = c.ctx.Now
}

func (c *counter) next() uint64 {
	c.last = max(c.last, c.ctx.StartFloor(0, c.last, c.created)) + 1
	return c.last
}

// nextOfLastRelease returns the value that counter.next would return in release 0.9.
func (c *counter) nextOfLastRelease() uint64 {
	c.last = max(c.last, (c.ctx.Started-min(c.ctx.Started, c.created))*numbersPerMilli) + 1
	return c.last
}

// While clocks are correct, release 0.9 and this release issue the same numbers. So nodes of both releases can take
// turns as leader, and either release can start from a disk snapshot that the other release has used.
func TestStartFloorIsThatOfTheLastRelease(t *testing.T) {
	random := rand.New(rand.NewPCG(seedtest.Seed(t), 0))
	c := newCounter()
	for range 1000 {
		c.startAfter(time.Second + time.Duration(random.Int64N(int64(day))))
		for range 3 {
			if old := *c; old.nextOfLastRelease() != c.next() {
				t.Fatalf("got %d, and 0.9 gives %d", c.last, old.last)
			}
		}
	}
}

// Release 0.9 does not record that its clock was ahead, so StartFloor must detect this from the counter's value alone.
func TestStartFloorAfterAWrongClockInTheLastRelease(t *testing.T) {
	c := newCounter()
	c.startAfter(30 * time.Minute)
	c.nextOfLastRelease()
	c.startAfter(-29 * time.Minute)
	snapshot := c.last
	for range 3 {
		c.next()
		c.startAfter(time.Second)
		c.nextOfLastRelease()
		undone := c.last
		c.last = snapshot
		if c.startAfter(time.Second); c.next() <= undone {
			t.Fatalf("%d follows the undone %d", c.last, undone)
		}
		c.last = snapshot
	}
}

// How far a counter skips depends on elapsed time and on wrong clocks, not on the number of restarts. A counter skips
// at most once per start of the node.
func TestStartFloorBounds(t *testing.T) {
	for name, tc := range map[string]struct {
		starts int
		// ahead is how far the clock is ahead at every other start. gap is the time between starts.
		ahead, gap time.Duration
		below      uint64
	}{
		"a crash loop":                 {1_000_000, 0, time.Second, 1 << 34},
		"eight years":                  {8 * 365, 0, day, FirstEra.Floor()},
		"60 wrong clocks":              {120, 30 * time.Minute, time.Second, FirstEra.Floor()},
		"a wrong clock at each boot":   {200_000, 30 * time.Minute, time.Second, 1 << 53},
		"a clock in 1970 at each boot": {100_000, -56 * year, time.Second, 1 << 53},
		"a clock in 2100":              {2, 73 * year, time.Second, 1 << 46},
	} {
		c := newCounter()
		for i := range tc.starts {
			c.startAfter(tc.gap + [...]time.Duration{tc.ahead, -tc.ahead}[i%2])
			first := c.next()
			if c.ctx.Now++; c.next() != first+1 {
				t.Fatalf("%s: start %d gave %d and then %d", name, i, first, c.last)
			}
		}
		if c.last >= tc.below {
			t.Errorf("%s: the counter is at %d, want below %d", name, c.last, tc.below)
		}
	}
}
