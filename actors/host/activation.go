package host

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/runner"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// activation is an actor in memory. It outlives restarts; only its core is
// loaded again.
type activation struct {
	shard   *Shard
	id      string
	kind    *actor.Kind
	record  uint32
	slot    uint32
	base    []byte // the prefix of its rows
	process process
	state   activationState

	core     actor.Core // nil until it is loaded, while it is moved, and after a panic
	conns    []uint64   // attached or parked before the current step
	sessions int        // how many of conns are sessions
	batch    uint64     // token of the last batch that a step joined
	used     uint64     // time of the last input, in milliseconds
	status   runner.Status
	armed    uint64        // when its timer fires; 0 if not known
	busy     bool          // a step is running
	chatting bool          // it has had an input that is not Brief
	input    actor.Input   // of the running step
	waiting  []actor.Input // arrived while it was loading, busy or suspended
	arrivals []arrival     // one for each Relayed among input and waiting
	deferred *deferredAck

	cached     bool // the cache had rows of the actor at its activation
	prefetched int  // the number of next inputs whose rows were read ahead
	overflow   int  // see hasRoom

	// The handling of input.
	stage    stage // the next
	setBack  bool  // the clock was, since the previous input
	applying *deferredAck
	moved    *runner.Runner // it has the core, on a worker
	fault    *guard.Fault   // on its way to the supervisor

	// inline is where those slices begin, so that most activations are one allocation.
	inline struct {
		base     [40]byte
		conns    [1]uint64
		arrivals [1]arrival
	}
}

// activationState has its transitions in the package comment.
type activationState uint8

const (
	running   activationState = iota
	loading                   // a worker reads its rows, or runs its step
	suspended                 // panicked; restarts once its batches are settled
	stopping                  // quarantined; stops once they are
)

// stage is a part of the handling of one input. Each is at most one task of a runner.
type stage uint8

const (
	stageLoad stage = iota
	stageResume
	stageAck
	stageTick
	stageInput
)

// moveBack is the input that continues another one, whose task has ended on a worker.
type moveBack struct{}

func (moveBack) Traits() nodepb.Traits { return nodepb.Traits{} }

// receive handles one input. A deferred ack and a due tick run before it. If a task moves to a
// worker, receive returns, and continues at moveBack.
func (a *activation) receive(in actor.Input) {
	s := a.shard
	if s.failed != nil {
		return
	}
	now := s.cfg.Now()
	if _, back := in.(moveBack); back {
		r := a.moved
		in, a.moved = a.input, nil
		a.finish(r)
	} else {
		a.setBack, a.used, a.input, a.stage = now < a.used, now, in, stageLoad
	}
	traits := in.Traits()
	a.chatting = a.chatting || !traits.Brief
	if a.reaches(stageLoad) && a.core == nil {
		a.load()
	}
	if a.reaches(stageResume) && a.setBack && a.kind.Resumes {
		a.step(actor.Resume{}, now) // its deadlines are by the earlier clock
	}
	if a.reaches(stageAck) && a.deferred != nil && (!traits.OvertakesAck || a.due(now)) {
		a.applying, a.deferred = a.deferred, nil
		a.step(&a.applying.ack, now)
	}
	if a.reaches(stageTick) && a.due(now) {
		a.step(s.actorTick(), now)
	}
	if a.reaches(stageInput) {
		switch in := in.(type) {
		case actor.Tick, applyAck: // done above
		case reportedFault:
			a.escalate(in.fault)
		case trialInput:
			a.stepInTrial(in, now)
		default:
			a.step(in, now)
		}
	}
	if a.moved == nil && s.failed == nil {
		a.input = nil
		a.arrived(in)
		if in, ok := in.(trialInput); ok {
			s.quarantine.passed(a, in)
		}
		s.actors.arm(a)
	}
}

// reaches reports whether a stage is the next, and then passes it.
func (a *activation) reaches(next stage) bool {
	if a.stage != next || a.moved != nil || a.shard.failed != nil {
		return false
	}
	a.stage++
	return true
}

// step runs the core once and adds its output to the open batch.
func (a *activation) step(in actor.Input, now uint64) {
	s := a.shard
	r := s.cfg.System.runners.Take()
	r.Core, r.Input, r.Traits = a.core, in, in.Traits()
	r.Context = s.context(now)
	r.Context.Joined, r.Context.Settled = a.batch, s.batches.settled
	if ask, ok := in.(*nodepb.Ask); ok && ask.ShutsOut() {
		r.Context.UnknownSessions = !s.cfg.KnowsSessions(s.cfg.Shard)
	}
	if r.Traits.StartsSession {
		r.Context.Session = s.nextSession()
	}
	a.start(r)
}

// context returns the part of a step's context that is the same for all actors.
func (s *Shard) context(now uint64) actor.Context {
	ctx := actor.Context{Now: now, Expiry: s.cfg.Expiry(), Level: s.cfg.Level(), Era: s.era, OutboxFull: s.relay.outbox.Full(), History: s.cfg.History()}
	ctx.Lag, ctx.Traced = s.cfg.Lag(), s.cfg.Tracer.Traced()
	if ctx.Level >= feature.Jobs {
		ctx.Webhooks = s.cfg.Webhooks
	}
	return ctx
}

// load builds the core from the store, which holds all that the actor ever wrote.
func (a *activation) load() {
	s := a.shard
	invariant.Check(a.batch <= s.batches.settled, "host: state loaded while its batch %d is not settled", a.batch)
	r := s.cfg.System.runners.Take()
	r.Attachments = s.actors.records.Detach(a.record, nil)
	a.noteAttachments(r.Attachments)
	a.start(r)
}

// start runs a task, and moves it to a worker if it needs the disk.
func (a *activation) start(r *runner.Runner) {
	s := a.shard
	defer s.stopwatch().charge(a.id)
	env := runner.Env{ID: a.id, Kind: a.kind, Space: &s.cfg.Space, Base: a.base, Memory: s.memory(), Cached: s.cfg.Cache != nil, Unreachable: s.cfg.Unreachable}
	if ended := r.Start(env, a.conns); ended {
		a.finish(r)
		return
	}
	a.core, a.moved, a.state = nil, r, loading
	s.cfg.Loader.Read(s.prefix, true, r.FinishOn, func() {
		if a.state != loading {
			s.cfg.System.runners.Put(r)
			return
		}
		a.state = running
		s.actors.run(a, moveBack{})
		s.relay.resume()
	})
}

// finish takes the result of a task.
func (a *activation) finish(r *runner.Runner) {
	s := a.shard
	defer s.cfg.System.runners.Put(r)
	if f := guard.AsFault(r.Err); f != nil {
		a.escalate(f)
	}
	if !s.succeeded(a.id, outcome{r.Err, r.Blamed()}) {
		return
	}

	a.core, a.status = r.Core, r.Status
	if r.Input == nil {
		return
	}
	s.batches.collect(a, r.Traits, r.Output)
	s.acks.applied(a)
	if r.Traits.ChangesAttachments {
		a.noteAttachments(r.Attachments)
	}
}

// due reports whether the core needs a tick. Expiry waits for a trusted clock.
// Work that was put off by a full outbox, during which the core is not idle, does not.
func (a *activation) due(now uint64) bool {
	d := a.deadline()
	return d != 0 && d <= now && (!a.status.Idle || d <= a.shard.actorTick().Clock())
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
// also tells watchers that the user is offline, in case no device comes back.
func (a *activation) dropAttachments(out *notices.List) {
	for _, conn := range a.conns {
		out.Lost(conn, a.id)
	}
	if a.sessions > 0 {
		now := a.shard.cfg.Now()
		out.Add(func(notices.Gateway) { a.shard.announce(a.id, false, now) })
	}
	a.conns, a.sessions = nil, 0
}

// waitingRequests are the queued inputs whose senders wait for an answer.
func (a *activation) waitingRequests() []notices.Request {
	var list []notices.Request
	if a.moved != nil {
		list = notices.AppendRequest(list, a.id, a.input.Traits())
	}
	for _, in := range a.waiting {
		list = notices.AppendRequest(list, a.id, in.Traits())
	}
	return list
}

// stop ends the activation at once, and drops its queued inputs.
func (a *activation) stop() {
	a.state, a.waiting, a.arrivals = stopping, nil, nil
	a.shard.engine.stop(a)
}
