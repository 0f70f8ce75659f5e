// Package overload refuses the sends that a cluster has no capacity for, so that the others
// stay fast.
//
// Each event loop has a [Detector], which turns the state of its queues into a [Signal]. Each node
// has a [Limiter], which obeys the worst Signal of its own loops and of the nodes that lead shards.
// So a send is refused by the node that reads it, before it has cost an activation.
//
// The caller passes in the time.
package overload

import "time"

// Every is the shortest time between two calls of Detector.Observe, or of Limiter.Adjust.
const Every = 100 * time.Millisecond

const (
	// shallow is the number of waiting items below which a delay is due to a slow machine and
	// not to the traffic. Refusing would not shorten it.
	shallow = 256
	// late is the delay from which a backlog is watched.
	late = 200 * time.Millisecond
	// A backlog that takes up to burst to work off is not refused. An estimate of that time
	// must exceed steep, which leaves room for its error.
	burst = time.Second
	steep = 2 * burst

	// These count samples and not time, so that a stall of any length is only one.
	trend    = 3         // over which a backlog must not have shrunk
	escalate = trend + 2 // after which limiting frequent senders has not been enough

	// unreadDiscount divides the wait of unread sockets beyond the target, see Signal.Delay.
	unreadDiscount = 8
)

// Backlog is the state of a queue.
type Backlog struct {
	Items int
	Wait  time.Duration // of the oldest
}

// Plus combines the backlogs of two queues.
func (b Backlog) Plus(c Backlog) Backlog { return Backlog{b.Items + c.Items, max(b.Wait, c.Wait)} }

// Class is a kind of send. The values are in the order in which classes are limited, and are
// sent to other nodes.
type Class uint32

// The classes.
const (
	None     Class = iota
	Frequent       // any send beyond its sender's allowance
	Group
	Direct
)

// Signal is what a loop or a node asks of the gateways.
type Signal struct {
	// Delay sets the rates of the limited classes. It is the longest wait, but that of unread sockets
	// counts less. They hold sends that are yet to be refused, and accepting nothing until they are read
	// would give all of the loop's time to refusals. Counted in full, it cost two fifths of the deliveries.
	Delay time.Duration
	Limit Class // this class and those before it must be limited

	Unread time.Duration // the whole wait of unread sockets; other nodes do not get it
}

// Wait returns how long the oldest work has waited.
func (s Signal) Wait() time.Duration { return max(s.Delay, s.Unread) }

// Worst combines two signals.
func (s Signal) Worst(t Signal) Signal {
	return Signal{max(s.Delay, t.Delay), max(s.Limit, t.Limit), max(s.Unread, t.Unread)}
}

// Queues is a sample of a loop's backlogs.
type Queues struct {
	Unread Backlog // connections with input
	FanOut Backlog // group messages that wait for their members
	Other  Backlog
}

// read returns the work that has left the sockets.
func (q Queues) read() Backlog { return q.FanOut.Plus(q.Other) }

func (q Queues) all() Backlog { return q.Unread.Plus(q.read()) }

type sample struct {
	Queues
	at time.Time
}

// beyondBurst reports whether the queues hold more than a burst. That is certain once work has waited
// so long. But a steep overload has by then queued more sends than can be answered in time, so
// it is recognized earlier, by how little the wait lags behind the clock.
func (s sample) beyondBurst(earlier sample) bool {
	if s.all().Wait > burst {
		return true
	}
	is, was := s.read(), earlier.read()
	if is.Wait < late || is.Items <= was.Items {
		return false
	}
	// The share of the arriving work that gets done. The backlog takes is.Wait/done to work off.
	done := 1 - (is.Wait-was.Wait).Seconds()/s.at.Sub(earlier.at).Seconds()
	return is.Wait.Seconds() > done*steep.Seconds()
}

// Detector tells overload, in which a late backlog does not shrink, from the end of a stall or a
// burst, in which it does. The zero value is ready for use.
type Detector struct {
	samples int // consecutive late ones
	limited int // those of them since the limit began
	recent  [trend]sample
	limit   Class
}

// Observe takes a sample.
func (d *Detector) Observe(now time.Time, q Queues) Signal {
	if q.all().Items < shallow {
		q = Queues{}
	}
	if q.all().Wait < late {
		*d = Detector{}
	} else {
		d.follow(sample{q, now})
	}

	unread := q.Unread.Wait
	if unread > target {
		unread = target + (unread-target)/unreadDiscount
	}
	return Signal{max(unread, q.read().Wait), d.limit, q.Unread.Wait}
}

// follow takes a late sample, and chooses the limit.
func (d *Detector) follow(s sample) {
	earlier := &d.recent[d.samples%trend]
	switch {
	case d.samples < trend || s.all().Items < earlier.all().Items:
	case d.limit == None && !s.beyondBurst(*earlier):
	case d.limited < escalate:
		d.limit = Frequent
	case s.FanOut.Items > s.Unread.Items+s.Other.Items: // direct messages overtake these
		d.limit = Group
	default:
		d.limit = Direct
	}
	*earlier = s
	d.samples++
	if d.limit != None {
		d.limited++
	}
}
