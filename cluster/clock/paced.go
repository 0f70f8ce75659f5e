package clock

import "time"

const (
	// pace is how much faster than the uptime a stored time may advance.
	pace = 2
	// A gap of up to shortGap, as of a server that is off at night, counts in full at once. The stored
	// time passes it at shortGapPace, so gaps with little uptime between them make one long gap.
	shortGap     = uint64(3 * 24 * time.Hour / time.Millisecond)
	shortGapPace = 12
	// slack is how far the clocks may be ahead of a stored time at once.
	slack = uint64(2 * time.Hour / time.Millisecond)
	// A stored time that is staleAfter off the clock is replaced once a node has known it for rest.
	staleAfter = uint64(time.Hour / time.Millisecond)
	rest       = 10 * time.Minute
	// longestKnown bounds the uptime that counts. A running node replaces a stored time sooner, so
	// after that long the machine was suspended or paused.
	longestKnown = 2 * time.Hour
)

// Paced is a stored time that follows the clocks across a long gap at no more than twice the
// uptime. So clocks that are years ahead at a start delete little before somebody notices.
// Its times are Unix milliseconds.
type Paced struct {
	// Stored is 0 if no time has been stored yet.
	Stored uint64
	// Known is how long this run of the node has known that value.
	Known time.Duration
}

func (p Paced) uptime() uint64 { return uint64(min(p.Known, longestKnown).Milliseconds()) }

func (p Paced) reached() uint64 { return p.Stored + pace*p.uptime() }

// towards returns the time to store next.
func (p Paced) towards(now uint64) uint64 {
	if p.Stored == 0 {
		return now
	}
	if p.Lag(now) == 0 {
		return min(now, p.Stored+shortGapPace*p.uptime())
	}
	return p.reached()
}

// Lag returns how much of the time up to now must not count yet.
func (p Paced) Lag(now uint64) uint64 {
	if gap := p.Behind(now); gap > shortGap {
		return gap
	}
	return 0
}

// Behind returns the gap between the stored time and now, even a short one.
func (p Paced) Behind(now uint64) uint64 {
	if p.Stored == 0 {
		return 0
	}
	return now - min(now, p.reached()+slack)
}

// aheadOf reports whether the stored time is in the future of a clock.
func (p Paced) aheadOf(now uint64) bool { return now+staleAfter < p.Stored }

func (p Paced) farFrom(now uint64) bool { return p.Behind(now) > 0 || p.aheadOf(now) }

// storedTime is a stored time, and the monotonic time at which this node learnt of it.
type storedTime struct {
	millis uint64
	seen   time.Duration
}

func (s *storedTime) at(r reading) Paced {
	if s == nil {
		return Paced{}
	}
	return Paced{Stored: s.millis, Known: max(0, r.monotonic-s.seen)}
}

// SetStored takes the time that the cluster has stored, in Unix milliseconds, or 0 for none.
// One goroutine at a time may call it.
func (c *Clock) SetStored(millis uint64) {
	if was := c.stored.Load(); millis != 0 && (was == nil || was.millis != millis) {
		c.stored.Store(&storedTime{millis, c.read().monotonic})
	}
}

// Stored returns the time that the cluster has stored.
func (c *Clock) Stored() Paced { return c.stored.Load().at(c.read()) }

// paced returns the time by which data ages. That is the cluster's, once it has stored one.
// A node alone may have got further by itself, but among others its own time may be the wrong one.
func (c *Clock) paced(r reading) Paced {
	stored, own := c.stored.Load().at(r), c.own.Load().at(r)
	if alone := c.tally.Load() == nil; stored.Stored == 0 || alone && own.reached() > stored.reached() {
		return own
	}
	return stored
}

// NextStored returns the time that a data node should store for the cluster, which is mostly the
// stored one.
func (c *Clock) NextStored() uint64 {
	r, _, jump := c.check()
	stored, now := c.stored.Load().at(r), millis(r.wall)
	next := c.paced(r).towards(now)

	trusted := jump == 0 && c.compare(r).Standing == Agreed
	stale := next >= stored.Stored+staleAfter || stored.Known >= rest && now >= stored.Stored+staleAfter
	if trusted && (stale || stored.aheadOf(now)) {
		return next
	}
	return stored.Stored
}
