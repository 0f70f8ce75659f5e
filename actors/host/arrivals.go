package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/outbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// arrival is a step from a shard that an actor has been given. The batch that gets the actor's
// output must also note that the step is taken, however long the actor waits for rows.
type arrival struct {
	src  uint32
	step *storepb.Step
	pair *outbox.InPair // nil for a step that was posted
}

// give passes a step to its actor, or to its quarantine. For the actor, arrived, dropArrivals or giveUp follows.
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
	a.arrivals = fifo.AppendInline(a.arrivals, a.inline.arrivals[:], x)
	err := s.engine.send(id, in)
	if n := len(a.arrivals); err != nil {
		a.arrivals = slices.Delete(a.arrivals, n-1, n)
	}
	return err
}

// arrived notes that an input's step has run to its end.
func (a *activation) arrived(in actor.Input) {
	if m, ok := in.(actor.Relayed); !ok || len(a.arrivals) == 0 || a.arrivals[0].step != m.Step {
		return
	}
	x := a.arrivals[0]
	a.arrivals = slices.Delete(a.arrivals, 0, 1)
	switch s := a.shard; {
	case x.pair != nil:
		s.relay.taken(x)
	case x.step.GetWatermark() != nil:
		b := s.batches.within(forReceipt)
		b.early = append(b.early, earlyReceipt{x.src, x.step})
	}
}

// dropArrivals takes back the steps that wait for the actor. Their sources repeat them.
func (a *activation) dropArrivals() {
	for _, x := range a.arrivals {
		if x.pair != nil {
			x.pair.Abandon()
		}
	}
	a.arrivals = nil
	a.waiting = slices.DeleteFunc(a.waiting, func(in actor.Input) bool {
		_, relayed := in.(actor.Relayed)
		return relayed
	})
}
