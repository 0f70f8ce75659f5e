package admission

import (
	"slices"
	"time"
)

const (
	// fullLoad is the heartbeat load at which a loop takes no more clients. The rest of its time is for
	// messages, the garbage collector, and the part of each round that is not measured.
	fullLoad = 0.6
	// roomLoad is where it takes them again. The gap keeps the status from changing with each client.
	roomLoad = 0.55

	// Other work may leave less time than that. So a loop is also full if it has had unread heartbeats for
	// behindFor without a break, unless they are so small a part of its work that fewer would not help.
	behindFor  = 10 * time.Second
	behindLoad = 0.25

	// fewHeartbeats a second fill no loop. If they seem to, other programs have taken its CPU.
	fewHeartbeats = 1000

	// costSamples are kept, each of a second or more. Their median ignores a collection or a burst of up to 7 s.
	costSamples = 15
	// A new client's first heartbeat is an interval away, so the load counts those that are due and not those that
	// were seen. But they are cheaper in a crowd, so a cost holds only up to this multiple of the rate that it had.
	extrapolation = 2
)

// HeartbeatSample is what a loop has measured over a second or more.
type HeartbeatSample struct {
	Cost      time.Duration // the loop's time for one heartbeat, including any time for which it had no CPU
	PerSecond float64
}

// Capacity decides whether one event loop can keep more clients. It judges by their heartbeats, because sends can be
// refused when they are too many, and heartbeats cannot. The zero value is ready for use, by one goroutine.
type Capacity struct {
	samples [costSamples]HeartbeatSample
	next    int
	cost    time.Duration // the samples' median
	highest float64       // of their rates
	full    bool
}

// Add takes a sample.
func (c *Capacity) Add(s HeartbeatSample) {
	c.samples[c.next] = s
	c.next = (c.next + 1) % costSamples

	var costs [costSamples]time.Duration
	c.highest = 0
	for i, sample := range c.samples {
		costs[i], c.highest = sample.Cost, max(c.highest, sample.PerSecond)
	}
	slices.Sort(costs[:])
	c.cost = costs[costSamples/2]
}

// Verdict is the state of a loop.
type Verdict struct {
	Load float64 // the share of its time that its clients' heartbeats need; above 1 it cannot keep up
	Full bool
}

// Judge takes the heartbeats that are due in a second, and how long ago the loop last had none left to read.
func (c *Capacity) Judge(due float64, behind time.Duration) Verdict {
	load := c.cost.Seconds() * min(due, extrapolation*c.highest)

	limit := fullLoad
	switch {
	case behind >= behindFor:
		limit = behindLoad
	case c.full:
		limit = roomLoad
	}
	c.full = due >= fewHeartbeats && load >= limit
	return Verdict{load, c.full}
}

// SetVerdict reports a loop's state. While any loop is full, Admit refuses, because the loops take clients in turn.
func (g *Gate) SetVerdict(loop int, v Verdict) {
	g.verdictMu.Lock()
	defer g.verdictMu.Unlock()
	g.verdicts[loop] = v
}

// Verdict combines the states of all loops: the highest load, and whether any is full.
func (g *Gate) Verdict() (all Verdict) {
	g.verdictMu.Lock()
	defer g.verdictMu.Unlock()
	for _, v := range g.verdicts {
		all = Verdict{max(all.Load, v.Load), all.Full || v.Full}
	}
	return all
}
