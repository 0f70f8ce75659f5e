package clock

import (
	"fmt"
	"log/slog"
	"testing"
	"time"
)

// loneNode saves and stores its time as a node does. Below feature level 9 it stores none.
type loneNode struct {
	*Clock
	now        reading
	savedTime  time.Time
	storedTime uint64
	stores     bool
}

func newLoneNode(stores bool) *loneNode {
	n := &loneNode{now: reading{wall: lastStored}, stores: stores}
	n.restartAfter(0)
	n.run(oneDay)
	return n
}

func (n *loneNode) set(by time.Duration) { n.now.wall = n.now.wall.Add(by) }

func (n *loneNode) sleep(d time.Duration) { n.now = reading{n.now.wall.Add(d), n.now.monotonic + d} }

func (n *loneNode) restartAfter(gap time.Duration) {
	n.set(gap)
	n.Clock = newClock(func() reading { return n.now }, n.savedTime, slog.New(slog.DiscardHandler))
	n.SetStored(n.storedTime)
}

func (n *loneNode) run(d time.Duration) {
	for range d / time.Minute {
		n.sleep(time.Minute)
		if saved, ok := n.Advance(); ok {
			n.savedTime = saved
		}
		if n.stores {
			n.storedTime = n.NextStored()
			n.SetStored(n.storedTime)
		}
	}
}

func (n *loneNode) expectLag(t *testing.T, when string, least, most time.Duration) {
	t.Helper()
	if lag := n.Lag(); lag < least || lag > most || n.Warning() != "" || !n.Latest().Equal(n.now.wall) {
		t.Errorf("%s: it is %v behind, dates by %v at %v, and warns %q", when, lag, n.Latest(), n.now.wall, n.Warning())
	}
}

// Whatever made a gap, data ages by a few hours, and then makes up a day in each day.
func TestEveryGapIsPaced(t *testing.T) {
	const little = 6 * time.Hour
	for name, gap := range map[string]func(*loneNode){
		"an outage":            func(n *loneNode) { n.restartAfter(fortyDays) },
		"a suspend":            func(n *loneNode) { n.sleep(fortyDays) },
		"a jump and a restart": func(n *loneNode) { n.set(fortyDays); n.run(time.Hour); n.restartAfter(0) },
		"a start far behind":   func(n *loneNode) { n.restartAfter(-oneDay); n.run(time.Hour); n.set(oneDay + fortyDays) },
	} {
		for _, stores := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", stored ", stores), func(t *testing.T) {
				n := newLoneNode(stores)
				gap(n)
				n.expectLag(t, "at once", fortyDays-little, fortyDays)
				n.run(10 * oneDay)
				n.expectLag(t, "after ten days", 30*oneDay-little, 30*oneDay)

				if n.restartAfter(0); !stores {
					n.run(20 * oneDay) // it begins again
				}
				n.expectLag(t, "after a restart", 30*oneDay-little, 30*oneDay)
				n.run(30 * oneDay)
				n.expectLag(t, "in the end", 0, 0)
			})
		}
	}
}

// A gap ends for good when the clock is corrected or accepted.
func TestAGapEnds(t *testing.T) {
	for name, end := range map[string]func(*loneNode){
		"corrected while it runs":    func(n *loneNode) { n.set(-fortyDays) },
		"corrected while it is down": func(n *loneNode) { n.restartAfter(-fortyDays) },
		"accepted":                   (*loneNode).Accept,
	} {
		n := newLoneNode(true)
		n.restartAfter(fortyDays)
		n.run(oneDay)
		end(n)
		n.expectLag(t, name, 0, 0)
		n.run(time.Minute)
		n.restartAfter(4 * oneDay)
		n.expectLag(t, name+", and down for four days", 4*oneDay-2*time.Hour, 4*oneDay)
	}
}

// A server that is off at night and over a long weekend never falls behind.
func TestShortGapsCountInFull(t *testing.T) {
	for _, stores := range []bool{true, false} {
		n := newLoneNode(stores)
		for day := range 20 {
			off := 16 * time.Hour
			if day%5 == 4 {
				off = 3 * oneDay
			}
			n.restartAfter(off)
			n.expectLag(t, fmt.Sprint("on morning ", day), 0, 0)
			n.run(8 * time.Hour)
		}
	}
}

// A clock that is two days further ahead at each start makes one long gap.
func TestShortGapsDoNotAddUp(t *testing.T) {
	for _, stores := range []bool{true, false} {
		n := newLoneNode(stores)
		for range 20 {
			n.restartAfter(2 * oneDay)
			n.run(20 * time.Minute)
		}
		n.expectLag(t, "after 20 starts", fortyDays-oneDay, fortyDays+oneDay)
	}
}
