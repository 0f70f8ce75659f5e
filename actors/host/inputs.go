package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/outbox"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// inputQueue has the inputs that arrived while their actor was busy, loading or suspended.
type inputQueue struct {
	waiting    []actor.Input
	prefetched int // how many of the next inputs have had their rows read ahead
	overflow   int // the bytes of the inputs beyond limits.ActorQueue

	arrivals []arrival // one for each Relayed that waits or is being handled
	inline   [1]arrival
}

// push queues an input, and reports false if there is no room for it. A popular actor gets more than
// limits.ActorQueue inputs in the round that the fastest read takes. So while it loads, a batch's worth more may wait.
func (q *inputQueue) push(in actor.Input, loads bool) bool {
	if len(q.waiting) < limits.ActorQueue {
		q.overflow = 0
	} else {
		q.overflow += limits.BatchBytes/limits.BatchMutations + sizeOf(in)
	}

	if full := q.overflow > 0 && (!loads || q.overflow > limits.BatchBytes); full {
		if !in.Traits().Essential {
			return false
		}
		if c, ok := in.(actor.Coalescer); ok {
			if in = c.Coalesced(); slices.Contains(q.waiting, in) {
				return true
			}
		}
	}
	q.waiting = append(q.waiting, in)
	return true
}

func sizeOf(in actor.Input) int {
	switch m := in.(type) {
	case interface{ SizeVT() int }:
		return m.SizeVT()
	case actor.Relayed:
		return m.Step.SizeVT()
	}
	return 0
}

// arrival is a step from a shard that an actor has been given. The batch that gets the actor's
// output must also note that the step is taken, however long the actor waits for rows.
type arrival struct {
	src  uint32
	step *storepb.Step
	pair *outbox.InPair // nil if the step was posted, and not sent through an outbox
}

// give passes a step to its actor, or to its quarantine. A step that the actor gets ends in
// one of arrived, dropArrivals and giveUp.
func (t *actorTable) give(x arrival) error {
	s, id, in := t.shard, x.step.GetTo(), actor.Relayed{Step: x.step}
	if err := s.admit(in); err != nil {
		return err
	}
	a, quarantined := t.find(id), s.quarantine.of(id)
	switch {
	case x.step.GetBody() == nil:
		return ErrUnknownStep
	case !validID(id):
		return ErrID
	case quarantined != nil && x.pair != nil:
		return s.quarantine.park(quarantined, x)
	case quarantined != nil:
		return nil // a posted step may be lost
	case a == nil && s.cfg.Kinds.Of(id) == nil:
		return ErrUnknownKind
	case a == nil && !t.mustRefuse(id, in):
		a = t.activate(id, in)
	case a == nil || a.busy || a.state != running && a.state != loading:
		s.cfg.Metrics.dropBusy.Inc()
		return ErrBusy
	}
	a.inputs.arrivals = fifo.AppendInline(a.inputs.arrivals, a.inputs.inline[:], x)
	err := s.engine.send(id, in)
	if n := len(a.inputs.arrivals); err != nil {
		a.inputs.arrivals = slices.Delete(a.inputs.arrivals, n-1, n)
	}
	return err
}

// arrived notes in the open batch that the actor has taken a step from a shard.
func (a *activation) arrived(step *storepb.Step) {
	if len(a.inputs.arrivals) == 0 || a.inputs.arrivals[0].step != step {
		return
	}
	x := a.inputs.arrivals[0]
	a.inputs.arrivals = slices.Delete(a.inputs.arrivals, 0, 1)
	switch s := a.shard; {
	case x.pair != nil:
		s.relay.taken(x)
	case x.step.GetWatermark() != nil:
		b := s.batches.openFor(patience.Receipt)
		b.early = append(b.early, earlyReceipt{x.src, x.step})
	}
}

// dropArrivals takes back the steps that wait for the actor. Their sources repeat them.
func (q *inputQueue) dropArrivals() {
	for _, x := range q.arrivals {
		if x.pair != nil {
			x.pair.Abandon()
		}
	}
	q.arrivals = nil
	q.waiting = slices.DeleteFunc(q.waiting, func(in actor.Input) bool {
		_, relayed := in.(actor.Relayed)
		return relayed
	})
}
