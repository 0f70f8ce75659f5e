package clock

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// Tolerance is how far apart two clocks may be and still agree.
	Tolerance = time.Minute
	// patience is how long a node that should lead waits for the first votes.
	patience = 2 * time.Second
)

// Standing is how a node's clock compares with the cluster's.
type Standing int

const (
	// Agreed means that most data nodes share the node's time, or that it has none to compare with.
	Agreed Standing = iota
	// Uncompared means that too few data nodes have been heard.
	Uncompared
	// Outvoted means that most data nodes share another time. The node then uses theirs.
	Outvoted
	// Split means that the clocks disagree, and that no time has a majority.
	Split
)

// Comparison is the result of Clock.Compare.
type Comparison struct {
	Standing Standing
	// Ahead is how far the node's clock is ahead: of the majority's, or of node Other's in a split.
	// It is negative if the clock is behind.
	Ahead time.Duration
	Other uint16
}

// ballot collects the clocks of the other data nodes. A vote is a node's wall clock at the origin
// of this node's monotonic clock, so it stays valid while that node is down.
type ballot struct {
	mu      sync.Mutex
	others  []uint16 // the other data nodes
	ownVote bool     // this node is a data node
	votes   map[uint16]time.Time
}

// tally is the immutable result of a ballot.
type tally struct {
	found    bool      // a time has a majority
	origin   time.Time // that time as a vote, or else the vote of farthest
	farthest uint16    // without a majority, the node that disagrees most with this one, or 0
	complete bool      // every voter has been heard
}

// SetVoters names the other data nodes, and says whether this node is one too.
func (c *Clock) SetVoters(others []uint16, self bool) {
	b := &c.ballot
	b.mu.Lock()
	defer b.mu.Unlock()

	b.others, b.ownVote = others, self
	maps.DeleteFunc(b.votes, func(node uint16, _ time.Time) bool { return !slices.Contains(others, node) })
	c.count()
}

// Vote returns the time that this node tells others, in Unix milliseconds. It is the node's own, or
// else a majority could never be corrected. It leaves out a jump that nobody has confirmed.
func (c *Clock) Vote() uint64 {
	r, _, jump := c.check()
	return millis(r.wall.Add(-jump))
}

// Heard takes another node's Vote.
func (c *Clock) Heard(node uint16, vote uint64) {
	b := &c.ballot
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.others, node) {
		return
	}

	b.votes[node] = time.UnixMilli(int64(vote)).Add(-c.read().monotonic)
	c.count()
}

// count publishes the tally. The caller holds the ballot's lock.
func (c *Clock) count() {
	r, _, jump := c.check()
	t := c.ballot.tally(r.wall.Add(-r.monotonic))
	c.tally.Store(t)

	confirmed := t != nil && t.found && t.offset(r).Abs() <= Tolerance
	if confirmed && jump != 0 {
		c.trust(r)
		c.log.Info("the other nodes confirm this node's wall clock", "clock", r.wall)
	}
}

// tally returns nil if there is nobody to compare with.
func (b *ballot) tally(own time.Time) *tally {
	voters := len(b.others)
	if voters == 0 {
		return nil
	}
	votes := slices.Collect(maps.Values(b.votes))
	if b.ownVote {
		voters, votes = voters+1, append(votes, own)
	}

	t := &tally{complete: len(votes) == voters}
	if t.origin, t.found = majority(votes, min(2, voters)); t.found {
		return t
	}

	widest := Tolerance
	for _, node := range b.others {
		if vote, heard := b.votes[node]; heard && own.Sub(vote).Abs() > widest {
			t.origin, t.farthest, widest = vote, node, own.Sub(vote).Abs()
		}
	}
	return t
}

// majority returns the median, and whether most votes agree with it, and at least the given number.
func majority(votes []time.Time, least int) (median time.Time, found bool) {
	if len(votes) == 0 {
		return time.Time{}, false
	}
	slices.SortFunc(votes, time.Time.Compare)
	median = votes[(len(votes)-1)/2]

	agreeing := 0
	for _, vote := range votes {
		if vote.Sub(median).Abs() <= Tolerance {
			agreeing++
		}
	}
	return median, agreeing >= least && 2*agreeing > len(votes)
}

// offset returns how far a reading is ahead of the tally's time.
func (t *tally) offset(r reading) time.Duration { return r.wall.Sub(t.origin.Add(r.monotonic)) }

// agreedTime returns the time of a reading by the majority, if there is one. That is the node's
// own wall clock unless it is outvoted, so that delays of heartbeats do not make the time jitter.
func (c *Clock) agreedTime(r reading) (time.Time, bool) {
	t := c.tally.Load()
	if t == nil || !t.found && !c.losesSplit(t, r) {
		return time.Time{}, false
	}
	if offset := t.offset(r); offset.Abs() > Tolerance {
		return r.wall.Add(-offset), true
	}
	return r.wall, true
}

// losesSplit reports whether the stored time sides with the other node. That decides how messages
// are dated, but is too coarse to let anything expire.
func (c *Clock) losesSplit(t *tally, r reading) bool {
	if t == nil || t.farthest == 0 {
		return false
	}
	stored := c.stored.Load().at(r)
	return stored.farFrom(millis(r.wall)) && !stored.farFrom(millis(t.origin.Add(r.monotonic)))
}

// SkewMillis returns the largest possible difference between the clocks of two data nodes that
// both agree with the majority. It is 0 on a single node.
func (c *Clock) SkewMillis() uint64 {
	if c.tally.Load() == nil {
		return 0
	}
	return uint64(2 * Tolerance.Milliseconds())
}

// Compare returns how the wall clock compares with the cluster's. Unless that is Agreed, nothing expires.
func (c *Clock) Compare() Comparison { return c.compare(c.read()) }

func (c *Clock) compare(r reading) Comparison {
	t := c.tally.Load()
	switch {
	case t == nil:
		return Comparison{Standing: Agreed}
	case !t.found && t.farthest == 0:
		return Comparison{Standing: Uncompared}
	case !t.found:
		return Comparison{Standing: Split, Ahead: t.offset(r), Other: t.farthest}
	case t.offset(r).Abs() > Tolerance:
		return Comparison{Standing: Outvoted, Ahead: t.offset(r)}
	}
	return Comparison{Standing: Agreed, Ahead: t.offset(r)}
}

// Settled reports whether the node may begin to date messages: it has compared its clock as far as
// it can. The wait for missing votes begins with the first call, when the node has won an election
// and so can hear others.
func (c *Clock) Settled() bool {
	if t := c.tally.Load(); t == nil || t.found || t.complete {
		return true
	}
	now := c.read().monotonic
	c.waitingSince.CompareAndSwap(nil, &now)
	return now-*c.waitingSince.Load() >= patience
}

// Overruled reports whether the node uses the time of other nodes in place of its own.
func (c *Clock) Overruled() bool {
	r := c.read()
	return c.compare(r).Standing == Outvoted || c.losesSplit(c.tally.Load(), r)
}
