package host

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
)

// activation is an actor in memory. It outlives restarts; only its core is
// loaded again.
type activation struct {
	shard   *Shard
	id      string
	kind    *actor.Kind
	record  uint32
	slot    uint32
	rows    *actorRows
	process process
	state   activationState

	core     actor.Core     // nil until it is loaded, and after a panic
	conns    []uint64       // attached or parked before the current step
	sessions int            // how many of conns are sessions
	batch    uint64         // token of the last batch that a step joined
	used     uint64         // time of the last input, in milliseconds
	armed    uint64         // when its timer fires; 0 if not known
	busy     bool           // a step is running
	chatting bool           // it has had an input that is not Brief
	input    actor.Input    // of the running step
	waiting  []actor.Input  // arrived while it was loading, busy or suspended
	early    []earlyReceipt // arrived while it was loading
	deferred *deferredAck
	failures []uint64 // times of recent panics, in milliseconds

	cached  bool   // the cache had rows of the actor at its activation
	reads   uint8  // see readsInARow
	awaited uint32 // counts the calls of the Loader
}

// activationState has its transitions in the package comment.
type activationState uint8

const (
	running   activationState = iota
	loading                   // a Loader is reading its rows, or those for an input
	suspended                 // panicked; restarts once its batches are settled
	stopping                  // panicked too often; stops once they are
)

// receive handles one input. A deferred ack and a due tick run before it.
func (a *activation) receive(in actor.Input) {
	s := a.shard
	if s.failed != nil {
		return
	}
	now, traits := s.cfg.Now(), in.Traits()
	setBack := now < a.used
	a.used, a.input = now, in
	a.chatting = a.chatting || !traits.Brief
	if a.core == nil {
		if err := a.load(); err != nil {
			s.fail(err)
			return
		}
	}
	if setBack && a.kind.Resumes {
		a.step(actor.Resume{}, now) // its deadlines are by the earlier clock
	}
	if a.deferred != nil && (!traits.OvertakesAck || a.due(now)) {
		s.acks.apply(a, now)
	}
	if a.due(now) {
		a.step(actor.Tick{Expiry: s.cfg.Expiry()}, now)
	}
	switch in.(type) {
	case actor.Tick, applyAck: // done above
	default:
		a.step(in, now)
	}
	a.input = nil
	if s.failed == nil {
		s.actors.stepped = true
		s.actors.arm(a)
	}
}

// step runs the core once and adds its output to the open batch.
func (a *activation) step(in actor.Input, now uint64) {
	s := a.shard
	if s.failed != nil {
		return
	}
	if err := a.core.Prepare(in, a.rows); err != nil {
		a.readFailed(err)
		return
	}
	traits := in.Traits()
	ctx := actor.Context{Now: now, Expiry: s.cfg.Expiry(), Level: s.cfg.Level(), Era: s.era, OutboxFull: s.relay.outbox.full(), Unreachable: s.cfg.Unreachable, Rows: a.rows}
	if ctx.Level >= feature.Jobs {
		ctx.Webhooks = s.cfg.Webhooks
	}
	if traits.StartsSession {
		ctx.Session = s.nextSession()
	}
	out := a.core.Step(ctx, in)
	if out.Err != nil {
		a.readFailed(out.Err)
		return
	}
	s.batches.collect(a, traits, out)
	if traits.ChangesAttachments {
		a.noteAttachments(a.core.Attachments())
	}
}

func (a *activation) readFailed(err error) {
	a.shard.fail(fmt.Errorf("read the rows of %q: %w", a.id, err))
}

// load builds the core from the store, which holds all that the actor ever wrote.
func (a *activation) load() error {
	s, t := a.shard, &a.shard.actors
	invariant.Check(a.batch <= s.batches.settled, "host: state loaded while its batch %d is not settled", a.batch)
	t.scratch = t.records.detach(a.record, t.scratch[:0])
	core, err := a.kind.Load(a.id, a.rows, t.scratch)
	if err != nil {
		return fmt.Errorf("load %s %q: %w", a.kind.Name, a.id, err)
	}
	a.core = core
	a.noteAttachments(t.scratch)
	return nil
}

// due reports whether the core needs a tick. Expiry waits for a trusted clock.
// Work that was put off by a full outbox, during which the core is not idle, does not.
func (a *activation) due(now uint64) bool {
	d := a.core.Deadline()
	return d != 0 && d <= now && (!a.core.Idle() || d <= a.shard.cfg.Expiry())
}

// noteAttachments records which connections must be told if the core is discarded.
func (a *activation) noteAttachments(list []actor.Attachment) {
	a.conns, a.sessions = a.conns[:0], 0
	for _, att := range list {
		a.conns = append(a.conns, att.Conn)
		if !att.Parked() {
			a.sessions++
		}
	}
}

// dropAttachments tells the connections of a discarded core to attach again. It
// also tells watchers that the user is offline, in case no device comes back.
func (a *activation) dropAttachments(out *notices) {
	for _, conn := range a.conns {
		out.lost(conn, a.id)
	}
	if a.sessions > 0 {
		now := a.shard.cfg.Now()
		out.list = append(out.list, func(Gateway) { a.shard.presence.announce(a.id, false, now) })
	}
	a.conns, a.sessions = nil, 0
}

// waitingRequests are the queued inputs whose senders wait for an answer.
func (a *activation) waitingRequests() []request {
	var list []request
	for _, in := range a.waiting {
		list = appendRequest(list, a.id, in.Traits())
	}
	return list
}

// stop ends the activation at once, and drops its queued inputs.
func (a *activation) stop() {
	a.state, a.waiting = stopping, nil
	a.shard.engine.stop(a)
}
