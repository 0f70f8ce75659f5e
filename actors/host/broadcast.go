package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// broadcasts gives one input to many actors of the shard, a few in each round, so that a
// large group neither stalls the loop nor fills the batch that direct messages need.
type broadcasts struct {
	shard  *Shard
	queue  []broadcast
	queued int // inputs in queue
	inline [4]broadcast
}

type broadcast struct {
	to    []string
	input actor.Input
	wake  bool   // also give it to actors that are neither active nor attached
	since uint64 // when it was queued, in milliseconds
}

func (q *broadcasts) add(b broadcast) {
	if len(b.to) > 0 {
		b.since = q.shard.cfg.Now()
		q.queue, q.queued = fifo.AppendInline(q.queue, q.inline[:], b), q.queued+len(b.to)
	}
}

// full reports whether the shard should take no step that leads to further broadcasts.
func (q *broadcasts) full() bool { return q.queued >= limits.BroadcastsQueued }

// due reports whether advance would do anything.
func (q *broadcasts) due() bool { return len(q.queue) > 0 && !q.shard.batches.open.halfFull() }

// advance runs the next limits.BroadcastRound steps.
func (q *broadcasts) advance() {
	s, t := q.shard, &q.shard.actors
	began, loads := false, false // whether a tentative input has run, and whether one waits for its actor
	for steps := 0; steps < limits.BroadcastRound && q.due() && s.Leading(); {
		b := q.queue[0]
		if q.queue[0].to, q.queued = b.to[1:], q.queued-1; len(b.to) == 1 {
			fifo.Shift(&q.queue)
		}
		if n := t.records.Find(b.to[0]); b.wake || n != 0 && (t.records.At(n).Slot != 0 || t.records.At(n).Attached()) {
			steps++
			q.tell(b.to[0], b)
		} else if b.input.Traits().Essential { // typing is not, and is not worth an activation
			s.roll.noteMissed(b.to[0])
		}
		if tentative(b.input) {
			a := t.find(b.to[0])
			began, loads = true, loads || a != nil && !a.ready()
		}
	}
	if began && !loads {
		s.batches.openFor(patience.Awaited) // the batch has no further write to wait for
	}
}

func tentative(in actor.Input) bool {
	_, ok := in.(actor.Tentative)
	return ok
}

// dropTentative takes back the tentative inputs that have not run, because their batch may be lost.
func (q *broadcasts) dropTentative() {
	queue := q.queue
	q.queue, q.queued = nil, 0
	for _, b := range queue {
		if !tentative(b.input) {
			q.add(b)
		}
	}
	for _, a := range q.shard.actors.working {
		a.inputs.waiting = slices.DeleteFunc(a.inputs.waiting, tentative)
	}
}

// tell gives an actor the input. That does not keep an actor without attachments active, or
// the offline members of a busy group would never hibernate.
func (q *broadcasts) tell(id string, b broadcast) {
	if a := q.shard.actors.find(id); a != nil && a.state == running && len(a.conns) == 0 && !b.wake {
		defer func(used uint64) { a.usage.lastInput = min(a.usage.lastInput, used) }(a.usage.lastInput)
	}
	_ = q.shard.Tell(id, b.input) // only an input that may be lost is refused
}
