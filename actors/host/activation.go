package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/outbox"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/actors/host/internal/runner"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// activation is an actor in memory. It outlives restarts; only its core is loaded again.
type activation struct {
	author
	shard   *Shard
	record  uint32 // its number in actorTable.records
	slot    uint32 // its place in actorTable.slots
	base    []byte // the prefix of its rows
	process process

	state    activationState
	busy     bool // the loop is in actorTable.run for this actor
	working  bool // it is in actorTable.working
	inputs   inputQueue
	handling handling
	deferred *deferredAck // the ack that the actor has yet to apply, or nil
	usage    usage

	// The core, and what the host has noted of it after its last step.
	core     actor.Core // nil until it is loaded, while a worker has it, and after a panic
	status   runner.Status
	conns    []uint64 // the connections of its sessions and long polls
	sessions int      // how many of conns are sessions

	// inline is where base and conns begin, so that most activations are one allocation.
	inline struct {
		base  [40]byte
		conns [1]uint64
	}
}

// activationState has its transitions in the package comment.
type activationState uint8

const (
	running   activationState = iota
	loading                   // a worker reads its rows, or runs its step
	suspended                 // it has panicked, and restarts once its batches are settled
	stopping                  // it is quarantined, and stops once its batches are settled
)

// ready reports whether the actor would run an input at once.
func (a *activation) ready() bool { return !a.busy && a.state == running }

// attachments returns the attachments of the loaded core. If the core fails, the actor is about to lose them.
func (a *activation) attachments() (list []actor.Attachment, ok bool) {
	o := a.shard.call(a.id, nil, func() error {
		list = a.core.Attachments()
		return nil
	})
	return list, a.shard.succeeded(a.id, o)
}

// noteAttachments records which connections must be told if the core is discarded.
func (a *activation) noteAttachments(list []actor.Attachment) {
	a.conns, a.sessions = a.conns[:0], 0
	for _, att := range list {
		a.conns = append(a.conns, att.Conn)
		if !att.Parked() && !att.Ending {
			a.sessions++
		}
	}
}

// dropAttachments tells the connections of a discarded core to attach again. It
// also tells watchers that the user is offline, in case no device comes back. A roll call decides that instead.
func (a *activation) dropAttachments(out *notices.List) {
	for _, conn := range a.conns {
		out.Lost(conn, a.id)
	}
	switch s, now := a.shard, a.shard.cfg.Now(); {
	case a.sessions == 0:
	case s.roll.open():
		s.roll.hold(a.id, actor.Offline{LastSeen: now})
	default:
		out.Add(func(notices.Gateway) { s.announce(a.id, false, now) })
	}
	a.conns, a.sessions = nil, 0
}

// waitingRequests returns the queued inputs whose senders wait for an answer.
func (a *activation) waitingRequests() []notices.Request {
	var list []notices.Request
	if a.handling.onWorker {
		list = notices.AppendRequest(list, a.id, a.handling.input.Traits())
	}
	for _, in := range a.inputs.waiting {
		list = notices.AppendRequest(list, a.id, in.Traits())
	}
	return list
}

// stop ends the activation at once, and drops its queued inputs.
func (a *activation) stop() {
	a.state, a.inputs = stopping, inputQueue{}
	a.shard.engine.stop(a)
}

// inputQueue has the inputs that arrived while their actor was busy, loading or suspended.
type inputQueue struct {
	waiting    []actor.Input
	prefetched int  // how many of the next inputs have had their rows read ahead
	overflow   int  // the bytes of the inputs beyond limits.ActorQueue
	listed     bool // an actor.Listed may be among them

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

// give passes a step to its actor, or to its quarantine. The actor keeps the step in inputQueue.arrivals
// until arrived, dropArrivals or giveUp removes it.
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
		s.quarantine.park(quarantined, x)
		return nil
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
