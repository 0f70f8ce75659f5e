package conns

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// still returns a Conns without connections, whose rounds the test runs.
func still(t *testing.T, s *recorder, clock func() time.Time) *Conns {
	t.Helper()
	c, err := New(Config{Clock: clock}, s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// Posted calls run in order, a bounded number in each round, and no round sleeps while some
// are left.
func TestInboxIsRunInRounds(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	c := still(t, &recorder{}, func() time.Time { return now })
	const calls = 100
	var ran []int
	for i := range calls {
		if !c.Post(func() { ran = append(ran, i); now = now.Add(time.Millisecond) }) {
			t.Fatal("not taken")
		}
	}
	for round := range calls / 10 {
		if err := c.Poll(time.Second); err != nil {
			t.Fatal(err)
		}
		if want := 10 * (round + 1); len(ran) != want {
			t.Fatalf("after round %d %d calls were run, not %d", round, len(ran), want)
		}
	}
	for i, got := range ran {
		if got != i {
			t.Fatalf("out of order: %v", ran)
		}
	}
}

// The same holds for closed connections.
func TestClosesAreReportedInRounds(t *testing.T) {
	for _, most := range []int{100, 2} {
		t.Run(fmt.Sprint(most), func(t *testing.T) { closesAreReported(t, most) })
	}
}

// closesAreReported runs with rounds that have time for most closes.
func closesAreReported(t *testing.T, most int) {
	now := time.Unix(1_700_000_000, 0)
	s := &recorder{events: make(chan event, 2*closedKept)}
	s.onClosed = func(ID) { now = now.Add(closedTime / time.Duration(most)) }
	c := still(t, s, func() time.Time { return now })
	for i := range cap(s.events) {
		c.closed = append(c.closed, closedEvent{id: ID(i)})
	}
	reported := 0
	for reported < cap(s.events) {
		if err := c.Poll(time.Minute); err != nil { // the test would not end
			t.Fatal(err)
		}
		n := len(s.events)
		if n == 0 || n > most {
			t.Fatalf("%d were reported in one round, which has time for %d", n, most)
		}
		for ; n > 0; n-- {
			if ev := <-s.events; ev.id != ID(reported) {
				t.Fatalf("told of %d, not of %d", ev.id, reported)
			}
			reported++
		}
	}
	if c.closed != nil || c.reported != 0 {
		t.Errorf("capacity for %d is kept, %d reported", cap(c.closed), c.reported)
	}
}

// Those who stay must not wait behind the disconnects in another loop's queue, or in another node's.
func TestClosesAreReportedSlowlyWhileOthersAreBehind(t *testing.T) {
	now, behind := time.Unix(1_700_000_000, 0), true
	s := &recorder{events: make(chan event, 100)}
	c := still(t, s, func() time.Time { return now })
	c.SlowReportsWhile(func() bool { return behind })
	reportedAfter := func(d time.Duration) int {
		now = now.Add(d)
		if err := c.Poll(0); err != nil {
			t.Fatal(err)
		}
		return len(s.events)
	}
	reportedAfter(time.Minute) // an idle time gives no credit
	for i := range cap(s.events) {
		c.closed = append(c.closed, closedEvent{id: ID(i)})
	}

	const half = limits.SlowDisconnect / 2
	got := []int{reportedAfter(half), reportedAfter(half), reportedAfter(20 * limits.SlowDisconnect)}
	if until, some := c.untilReport(); !slices.Equal(got, []int{0, 1, 21}) || !some || until == 0 {
		t.Errorf("%d were reported, and the loop waits for %v (%v)", got, until, some)
	}
	behind = false
	if got := reportedAfter(0); got != cap(s.events) {
		t.Errorf("%d were reported once nobody was behind", got)
	}
}

// due creates records without sockets that are all due for a ping in a second. pinged counts
// those that got it.
func due(t *testing.T, c *Conns, count uint32) (s *side, pinged func() int) {
	t.Helper()
	s = &c.table[0]
	s.records.Reach(count - 1)
	s.due.Reach(count - 1)
	s.used = count
	_ = c.Gate.AcquireSlot()         // the sweep skips a node without connections
	t.Cleanup(func() { s.used = 0 }) // these records have no socket for Stop to close
	c.setTime(c.cfg.Clock())
	for i := range count {
		*s.records.At(i) = record{generation: 1, state: open, heartbeat: ticks(time.Second), seen: c.now, pinged: c.now}
		*s.due.At(i) = c.now
	}
	return s, func() (n int) {
		for i := range count {
			if s.records.At(i).flags&wasPinged != 0 {
				n++
			}
		}
		return n
	}
}

// With few rounds and a long slice, each round checks more, so that no client times out before
// it is pinged.
func TestSweepCatchesUp(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	c := still(t, &recorder{}, func() time.Time { return now })
	const count = 10 * sweepChecks * sweepPart
	s, pinged := due(t, c, count)
	now = now.Add(time.Second)
	c.setTime(now)
	s.ahead = count
	c.sweepSide(0)
	if n := pinged(); n != count/sweepPart {
		t.Errorf("%d of %d were pinged in a round, want %d", n, count, count/sweepPart)
	}
}

// Pings that fall due together are spread over rounds, and no round sleeps while some are
// left.
func TestPingsGoOutInRounds(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	c := still(t, &recorder{}, func() time.Time { return now })
	const count = 10 * sweepChecks
	side, pinged := due(t, c, count)
	now = now.Add(time.Second)
	for round := range count / sweepChecks {
		if err := c.Poll(time.Minute); err != nil { // the test would not end
			t.Fatal(err)
		}
		if got, want := pinged(), (round+1)*sweepChecks; got != want {
			t.Fatalf("%d were pinged after round %d, want %d", got, round, want)
		}
	}
	for i := range uint32(count) {
		if due := *side.due.At(i); due.reached(c.now) || due == never {
			t.Fatalf("connection %d is due at %d, now is %d", i, due, c.now)
		}
	}
}
