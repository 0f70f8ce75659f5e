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
	// late is the delay that must last before anything is refused.
	late = 200 * time.Millisecond

	// These count samples and not time, so that a stall of any length is only one.
	trend    = 3           // over which a backlog must not have shrunk
	escalate = 2*trend + 2 // after which limiting frequent senders has not been enough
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
	Delay time.Duration // how long work waits
	Limit Class         // this class and those before it must be limited
}

// Worst combines two signals.
func (s Signal) Worst(t Signal) Signal { return Signal{max(s.Delay, t.Delay), max(s.Limit, t.Limit)} }

// Detector tells overload, in which a late backlog does not shrink, from the end of a stall or a
// burst, in which it does. The zero value is ready for use.
type Detector struct {
	samples int // consecutive late ones
	items   [trend]int
	limit   Class
}

// Observe takes a sample of the group messages that wait for their members, and of all other work.
func (d *Detector) Observe(fanOut, other Backlog) Signal {
	all := fanOut.Plus(other)
	if all.Items < shallow {
		all.Wait = 0
	}
	if all.Wait < late {
		*d = Detector{}
		return Signal{Delay: all.Wait}
	}
	earlier := &d.items[d.samples%trend]
	switch {
	case d.samples < trend || all.Items < *earlier:
	case d.samples < escalate:
		d.limit = Frequent
	case fanOut.Items > other.Items: // direct messages overtake these
		d.limit = Group
	default:
		d.limit = Direct
	}
	*earlier = all.Items
	d.samples++
	return Signal{all.Wait, d.limit}
}
