package host

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/actors/host/internal/records"
	"github.com/rookery-im/rookery/actors/host/internal/wheel"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// actorTable holds the actors that are in memory: a record for each, and an
// activation for those that are not hibernated.
type actorTable struct {
	shard   *Shard
	records *records.Table
	wheel   *wheel.Wheel
	slots   []*activation // by Record.Slot; slot 0 is unused
	vacant  []uint32
	hand    uint32        // the slot at which evictOne looked last
	failing []*activation // suspended or stopping, and waiting for their batches

	// See working.go.
	working   []*activation
	abandoned []*activation

	// State of the call under way.
	current *activation        // the actor whose step is running
	scratch []actor.Attachment // reused by loads
	rows    actorrows.Rows     // reused by loads from the cache
}

func (t *actorTable) reset() {
	cfg := &t.shard.cfg
	t.records = records.New(&cfg.System.records)
	t.wheel = wheel.New(cfg.Now(), &cfg.System.timers)
	t.slots, t.vacant, t.failing, t.working, t.hand = make([]*activation, 1), nil, nil, nil, 0
}

// active is the number of activations.
func (t *actorTable) active() int { return len(t.slots) - 1 - len(t.vacant) }

// of returns the activation of a record, or nil.
func (t *actorTable) of(record uint32) *activation {
	if record == 0 {
		return nil
	}
	return t.slots[t.records.At(record).Slot]
}

// find returns the activation of an actor, or nil.
func (t *actorTable) find(id string) *activation { return t.of(t.records.Find(id)) }

// forward gives an input to an actor, and activates it first if necessary.
func (t *actorTable) forward(id string, in actor.Input) error {
	s := t.shard
	if !s.leading {
		return ErrNotLeading
	}
	if r := s.quarantine.of(id); r != nil {
		if tried, ok := in.(trialInput); !ok || !tried.current() {
			s.quarantine.take(r, in)
			return nil
		}
	}
	a := t.find(id)
	if a == nil {
		if traits := in.Traits(); traits.OnlyEndsWatch {
			// A session that closes sends up to limits.Watched of these, so they activate no actor.
			b := s.batches.openFor(patience.Awaited)
			b.effects = append(b.effects, pending{actor: id, effect: actor.DropWatch{Conn: traits.Conn}})
			return nil
		}
		if s.cfg.Kinds.Of(id) == nil {
			return ErrUnknownKind
		}
		if m, ok := in.(*nodepb.Detach); ok {
			taken := s.detaches.take(id, m)
			if taken {
				return nil
			}
		}
		if t.mustRefuse(id, in) {
			s.cfg.Metrics.dropBusy.Inc()
			return ErrBusy
		}
		a = t.activate(id, in)
	}
	if !a.ready() {
		if !a.inputs.push(in, a.state == loading) {
			s.cfg.Metrics.dropBusy.Inc()
			return ErrBusy
		}
		return nil
	}
	if ack, ok := in.(*nodepb.Ack); !ok || !s.acks.hold(a, ack) {
		t.run(a, in)
	}
	return nil
}

// run gives an idle activation a message, and then the inputs that wait for it. The message is
// an input, or a runner that a worker has returned.
func (t *actorTable) run(a *activation, message any) {
	outer := t.current
	a.busy = true
	t.noteWorking(a)
	for {
		if in, ok := message.(actor.Input); ok && a.prefetch(in) {
			break
		}
		t.current = a
		a.process.mailbox.PostUserMessage(message)
		if a.state != running || len(a.inputs.waiting) == 0 {
			break
		}
		message = fifo.Shift(&a.inputs.waiting)
	}

	a.busy = false
	t.current = outer
	if outer == nil {
		t.revive()
	}
}

// runWaiting lets an actor go on that has been loading or suspended.
func (t *actorTable) runWaiting(a *activation) {
	if len(a.inputs.waiting) > 0 {
		t.run(a, fifo.Shift(&a.inputs.waiting))
	} else {
		t.arm(a)
	}
}

// activate creates the activation of an actor. First is the input that needs it.
func (t *actorTable) activate(id string, first actor.Input) *activation {
	s := t.shard
	if t.active() >= s.cfg.Live() {
		t.evictOne()
	}
	n := t.records.Find(id)
	if n == 0 {
		n = t.records.Add(id)
	}
	a := &activation{author: author{id: id, kind: s.cfg.Kinds.Of(id)}, shard: s, record: n, usage: usage{lastInput: s.cfg.Now()}}
	a.base, a.conns = s.cfg.Space.AppendUser(a.inline.base[:0], id), a.inline.conns[:0]
	if k := len(t.vacant); k > 0 {
		a.slot, t.vacant = t.vacant[k-1], t.vacant[:k-1]
		t.slots[a.slot] = a
	} else {
		a.slot = uint32(len(t.slots))
		t.slots = append(t.slots, a)
	}
	t.records.At(n).Slot = a.slot
	t.noteWorking(a)
	s.engine.spawn(a)
	s.cfg.Metrics.Activations.Inc()
	t.arm(a)
	s.detaches.load(a, first)
	return a
}

// evictOne hibernates one of the next few actors before its time. If all of them
// are busy, the table grows past Config.Live.
func (t *actorTable) evictOne() {
	for range 8 {
		t.hand = t.hand%uint32(len(t.slots)-1) + 1
		if a := t.slots[t.hand]; a != nil && t.hibernate(a) {
			return
		}
	}
}

// hibernate ends an activation, unless it has work under way or state that its
// rows and attachments do not hold.
func (t *actorTable) hibernate(a *activation) bool {
	s := t.shard
	if a.hasWork() || a.deferred != nil || (a.core != nil && !a.status.Idle) {
		return false
	}
	if a.core == nil { // not loaded since its activation or restart
		t.vacate(a, t.records.Detach(a.record, nil), 0)
	} else if attachments, ok := a.attachments(); ok {
		t.vacate(a, attachments, a.deadline())
	} else {
		return false
	}
	if a.kind.Resumes {
		s.resumes.remove(a.id)
	}
	if a.usage.chatting {
		s.roll.noteMissed(a.id)
	}
	if s.cfg.Cache != nil && !a.usage.cached && a.brief() {
		s.cfg.Cache.Forget(a.base) // a session that only idles costs no cache
	}
	s.engine.poison(a)
	s.cfg.Metrics.Hibernations.Inc()
	return true
}

// vacate frees an activation's slot. Its record keeps the attachments and the
// deadline, or is removed if there are none.
func (t *actorTable) vacate(a *activation, keep []actor.Attachment, deadline uint64) {
	t.slots[a.slot], a.deferred = nil, nil
	t.vacant = append(t.vacant, a.slot)
	t.records.At(a.record).Slot = 0
	t.records.Detach(a.record, nil)
	t.records.Attach(a.record, keep)
	t.wakeAt(a.record, deadline)
}
