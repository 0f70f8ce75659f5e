package clock

import (
	"log/slog"
	"testing"
	"time"
)

const (
	oneDay    = 24 * time.Hour
	fortyDays = 40 * oneDay
)

// nodes is a cluster of data nodes, numbered from 1, whose wall clocks are off by what a test says.
type nodes struct {
	t      *testing.T
	uptime time.Duration
	off    []time.Duration
	clocks []*Clock
}

var lastStored = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)

// newNodes starts the nodes with a stored time that is right, and without a time of their last run.
func newNodes(t *testing.T, off ...time.Duration) *nodes {
	c := &nodes{t: t, off: off, clocks: make([]*Clock, len(off))}
	for i := range off {
		c.start(i, time.Time{})
	}
	return c
}

func (c *nodes) start(i int, saved time.Time) {
	read := func() (time.Time, time.Duration) { return c.now().Add(c.off[i]), c.uptime }
	c.clocks[i] = Simulated(read, saved, slog.New(slog.DiscardHandler))
	var others []uint16
	for j := range c.off {
		if j != i {
			others = append(others, uint16(j+1))
		}
	}
	c.clocks[i].SetStored(millis(lastStored))
	c.clocks[i].SetVoters(others, true)
}

func (c *nodes) now() time.Time { return lastStored.Add(c.uptime) }

// beat lets a second pass, and has the given nodes, or else all, tell each other their clocks.
func (c *nodes) beat(among ...int) {
	c.uptime += time.Second
	if among == nil {
		for i := range c.clocks {
			among = append(among, i)
		}
	}
	for _, from := range among {
		for _, to := range among {
			c.clocks[to].Heard(uint16(from+1), c.clocks[from].Vote())
		}
	}
}

// expect checks a node's standing, how far off its dates are, and that only an agreed clock expires.
func (c *nodes) expect(what string, i int, standing Standing, datesOff time.Duration, overruled bool) {
	c.t.Helper()
	clock := c.clocks[i]
	if got := clock.Compare().Standing; got != standing {
		c.t.Errorf("%s: standing %d, want %d", what, got, standing)
	}
	if latest, earliest := clock.Latest().Sub(c.now()), clock.Earliest().Sub(c.now()); latest != datesOff || earliest != datesOff {
		c.t.Errorf("%s: its times are off by %v and %v, want %v", what, latest, earliest, datesOff)
	}
	if expires := clock.ExpiryMillis() != 0; expires != (standing == Agreed) {
		c.t.Errorf("%s: expires is %v", what, expires)
	}
	if clock.Overruled() != overruled {
		c.t.Errorf("%s: overruled is %v", what, !overruled)
	}
}

// A new node has no last run to compare its clock with. Only the others can tell that it is wrong.
func TestTheMajorityOutvotesOneClock(t *testing.T) {
	for _, off := range []time.Duration{fortyDays, -fortyDays, 9 * time.Hour, 2 * time.Minute} {
		c := newNodes(t, 0, 0, off)
		if odd := c.clocks[2]; odd.Settled() || odd.ExpiryMillis() != 0 {
			t.Errorf("%v: it trusts its clock before it has heard anybody", off)
		}
		c.beat()
		c.expect("a right clock", 0, Agreed, 0, false)
		c.expect("the wrong clock", 2, Outvoted, 0, true)
		if saved, ok := c.clocks[2].Advance(); !ok || !saved.Equal(c.now()) {
			t.Errorf("%v: it saves %v, which its next start would take for right", off, saved)
		}

		c.clocks[2].Accept()
		c.beat(0, 2)
		c.expect("accepted, and another node is down", 2, Outvoted, 0, true)

		c.off[2] = 0
		if dated := c.clocks[2].Latest(); !dated.Equal(c.now()) {
			t.Errorf("%v: just after the correction it dates by %v", off, dated)
		}
		c.beat()
		c.expect("corrected", 2, Agreed, 0, false)
	}
}

// A leader must not date even one message by a jump, which it may do long before the next heartbeat.
func TestAJumpIsOutvotedAtOnce(t *testing.T) {
	c := newNodes(t, 0, 0, 0)
	c.beat()
	c.off[0] = 50 * time.Minute
	c.expect("a jump that the node alone would trust", 0, Outvoted, 0, true)
}

func TestASplitExpiresNothing(t *testing.T) {
	c := newNodes(t, 0, fortyDays)
	c.beat()
	c.expect("the side of the stored time", 0, Split, 0, false)
	c.expect("the other side", 1, Split, 0, true)

	c = newNodes(t, 0, 10*time.Minute, 0)
	c.beat(0, 1)
	c.expect("too close for the stored time", 1, Split, 10*time.Minute, false)
	if c.clocks[1].Settled() {
		t.Error("it does not wait for the third node")
	}
	if c.uptime += patience; !c.clocks[1].Settled() {
		t.Error("it waits for ever for the third node")
	}
}

// Two nodes from one machine image share a wrong clock, and so have the majority.
func TestTheStoredTimeHoldsBackAWrongMajority(t *testing.T) {
	c := newNodes(t, 0, fortyDays, fortyDays)
	for range 3 * 60 {
		c.uptime += time.Minute
		c.beat()
		next := c.clocks[1].NextStored()
		for i, clock := range c.clocks {
			if clock.SetStored(next); clock.ExpiryMillis() > millis(lastStored.Add(pace*c.uptime))+slack {
				t.Fatalf("node %d expires too much after %v", i+1, c.uptime)
			}
		}
	}
	if reached := time.UnixMilli(int64(c.clocks[0].Stored().Stored)).Sub(lastStored); reached < 5*time.Hour || reached > 2*c.uptime {
		t.Errorf("in %v, the stored time has advanced by %v", c.uptime, reached)
	}
}

// One node that was down for long takes the cluster's time. A whole cluster has a gap.
func TestAfterAnOutage(t *testing.T) {
	c := newNodes(t, 0, 0, 0)
	c.start(0, lastStored.Add(-fortyDays))
	c.beat()
	if c.expect("one node returns", 0, Agreed, 0, false); c.clocks[0].Lag() != 0 {
		t.Errorf("one node returns, and is %v behind", c.clocks[0].Lag())
	}

	c.uptime += fortyDays
	for i := range c.clocks {
		c.start(i, lastStored)
	}
	c.beat()
	if lag := c.clocks[0].Lag().Round(time.Hour); lag != fortyDays-2*time.Hour {
		t.Errorf("all return, and are %v behind", lag)
	}
}

// A time service can set all clocks wrong at once, so they do not confirm each other's jump.
func TestAllClocksJump(t *testing.T) {
	c := newNodes(t, 0, 0, 0)
	c.beat()
	c.off = []time.Duration{-oneDay, -oneDay, -oneDay}
	c.beat()
	c.beat()
	c.expect("not accepted", 0, Outvoted, 0, true)

	c.clocks[0].Accept()
	c.clocks[1].Accept()
	c.beat()
	c.expect("accepted by the others", 2, Agreed, -oneDay, false)
	if next := c.clocks[2].NextStored(); next != millis(c.now().Add(-oneDay)) {
		t.Errorf("the stored time stays in the future: %d", next)
	}
}

func TestWhoVotes(t *testing.T) {
	c := newNodes(t, fortyDays, 0)
	odd := c.clocks[0]
	odd.SetVoters([]uint16{2}, false)
	c.beat()
	c.expect("a gateway of one data node", 0, Outvoted, 0, true)

	odd.SetVoters(nil, true)
	c.beat()
	c.expect("the other node has left", 0, Agreed, fortyDays, false)
	if next := odd.NextStored(); next != millis(lastStored) {
		t.Errorf("a node alone stores %d", next)
	}
}

// One node can be ahead of the majority's time and another behind it, both within Tolerance. Both nodes then use their
// own clocks, so the skew must cover the difference between the two.
func TestSkewCoversClocksThatAgree(t *testing.T) {
	c := newNodes(t, -Tolerance, 0, Tolerance)
	c.beat()
	apart := c.clocks[2].LatestMillis() - c.clocks[0].LatestMillis()
	if skew := c.clocks[0].SkewMillis(); skew != apart {
		t.Errorf("the skew is %d ms, and the clocks are %d ms apart", skew, apart)
	}
	if skew := newNodes(t, 0).clocks[0].SkewMillis(); skew != 0 {
		t.Errorf("a node alone has a skew of %d ms", skew)
	}
}
