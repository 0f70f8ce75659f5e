package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/internal/domain/fault"
)

// A node can have a million active actors, and lose all its shards in one round. But a lost batch or term concerns
// only the few actors that have work under way. So actorTable.working lists those, and any that had work since the last tick.

// stopsPerTick is how many actors of an ended term one Tick stops.
const stopsPerTick = 256

// hasWork reports whether the actor has an input to handle, or output that is not settled. That
// becomes true only in actorTable.activate and actorTable.run.
func (a *activation) hasWork() bool { return !a.ready() || a.batch > a.shard.batches.settled }

func (t *actorTable) noteWorking(a *activation) {
	if !a.working {
		a.working, t.working = true, append(t.working, a)
	}
}

// pruneWorking takes the actors off the list that have no work, or have left memory.
func (t *actorTable) pruneWorking() {
	for _, a := range t.working {
		a.working = t.slots[a.slot] == a && a.hasWork()
	}
	t.working = slices.DeleteFunc(t.working, func(a *activation) bool { return !a.working })
}

// discardAfter stops the actors that touched a batch later than settled. Those
// batches were lost, so their state in memory is ahead of the log. It also stops
// those whose step is on a worker, since its input may have come from such a batch.
func (t *actorTable) discardAfter(settled uint64, out *notices.List) {
	for _, a := range t.working {
		if t.slots[a.slot] != a {
			continue
		}
		a.inputs.dropArrivals()
		aheadOfLog := a.batch > settled || a.handling.onWorker
		if aheadOfLog && (a.state == running || a.state == loading) {
			out.Refuse(a.waitingRequests(), fault.LeaderChanged())
			a.dropAttachments(out)
			a.stop()
			t.vacate(a, nil, 0)
		}
	}
}

// abandon stops the working actors at the end of a term. No input can reach the others after the
// table's reset, so it leaves them to stopAbandoned.
func (t *actorTable) abandon(out *notices.List) {
	for _, a := range t.working {
		if t.slots[a.slot] == a {
			out.Refuse(a.waitingRequests(), fault.LeaderChanged())
			a.stop()
			t.slots[a.slot] = nil
		}
	}
	t.slots, t.abandoned = nil, append(t.slots, t.abandoned...)
}

// stopAbandoned stops at most that many actors of ended terms.
func (t *actorTable) stopAbandoned(most int) {
	for range min(most, len(t.abandoned)) {
		if a := fifo.Shift(&t.abandoned); a != nil {
			a.stop()
		}
	}
}
