package observer

import (
	"cmp"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/slowsend"
)

// OwnStalls is the shard number under which a node records the stalls of its own event loops, even of a loop that leads no
// shard. No actor belongs to this shard number.
const OwnStalls = placement.Control

// stallShare sets when a leader is blamed: it must have stalled for more than 1/stallShare of a
// send's queue time. The rest of that time can be the election or the retry that the stall caused.
const stallShare = 4

// leg holds the waits that a shard's replicas have reported, and the shard's latest leader change as the gateway saw
// it.
type leg struct {
	slowsend.Leg
	succession route.Succession
}

// explainSend is slowsend.Explain, corrected for the gateway's own stalls and for leader changes.
func explainSend(s slowsend.Send, ownStalls []slowsend.Wait, sender, recipient leg) slowsend.Explanation {
	// A stalled gateway cannot read the hook's response, so the stall does not count as hook time.
	hookEnded := cmp.Or(s.Forwarded, s.Ended)
	stalledInHook := covered(ownStalls, hookEnded.Add(-s.Hook), hookEnded)
	rest := s
	rest.Began, rest.Hook = s.Began.Add(stalledInHook), s.Hook-stalledInHook

	e := slowsend.Explain(rest, sender.Leg, recipient.Leg)
	e.Times[slowsend.Queue] += stalledInHook
	queue := e.Times[slowsend.Queue]
	if queue > e.Times[e.Cause] {
		e.Cause, e.Peers = slowsend.Queue, slowsend.Peers{}
	}
	if e.Cause != slowsend.Queue {
		return e
	}

	delayed := recipient
	if e.Shard != recipient.Shard {
		delayed = sender
	}
	if covered(ownStalls, s.Began, s.Ended) > queue/2 {
		e.Peers = slowsend.Peers{}
	} else if failed := delayed.failedLeaders(s, queue); len(failed) > 0 {
		e.Peers = slowsend.Peers{}
		copy(e.Peers[:], failed)
	}
	return e
}

// failedLeaders returns the shard's leaders that stalled or were replaced during a send.
func (l leg) failedLeaders(s slowsend.Send, queue time.Duration) (nodes []uint16) {
	for _, w := range l.Waits {
		if w.Part == slowsend.Queue && covered([]slowsend.Wait{w}, s.Began, s.Ended) > queue/stallShare {
			nodes = append(nodes, w.Node)
		}
	}

	// A send can fail before the election ends, so for a failed send a later leader change also counts.
	if at := l.succession.At; at.After(s.Began) && (!at.After(s.Ended) || s.Outcome != slowsend.Sent) {
		nodes = append(nodes, l.succession.Former)
	}
	return distinct(nodes)
}

// covered returns how much of the interval [from, to] is covered by at least one wait. Waits may overlap, because when
// the process pauses, every event loop records the same pause.
func covered(waits []slowsend.Wait, from, to time.Time) (total time.Duration) {
	byBegin := func(a, b slowsend.Wait) int { return a.Began.Compare(b.Began) }
	var counted time.Duration // the end of the part already counted, as an offset into the interval
	for _, w := range slices.SortedFunc(slices.Values(waits), byBegin) {
		begin, end := max(counted, w.Began.Sub(from)), min(to.Sub(from), w.Ended.Sub(from))
		if end > begin {
			total, counted = total+end-begin, end
		}
	}
	return total
}
