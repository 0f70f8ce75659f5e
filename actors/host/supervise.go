package host

import (
	"fmt"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// An actor is restarted up to restartsAllowed times within restartWindow. The
// next panic quarantines it.
const (
	restartsAllowed = 3
	restartWindow   = 10 * time.Second
)

func internalError() *nodepb.Fault {
	return fault.New(fault.Internal, "", "the request could not be handled")
}

// escalate ends the handling of the current input with a panic, which takes the fault to the actor's supervisor.
func (a *activation) escalate(f *guard.Fault) {
	a.handling.fault = f
	invariant.Check(false, "host: a core has failed")
}

// panicked supervises the actor whose input has just failed. The step produced no
// output, but may have changed the core in part. So the core is discarded with its
// attachments.
func (t *actorTable) panicked(reason any) {
	s, a := t.shard, t.current
	f := a.handling.fault
	if f == nil {
		f = guard.Panic(reason)
	}

	var out notices.List
	r := s.quarantine.note(a.id, f)
	if r.quarantined() || len(r.recent) > restartsAllowed || !a.failsOnlyInput(f) {
		s.quarantine.begin(r, f)
		a.giveUp(r)
	} else {
		a.suspend(f, &out)
	}

	a.dropAttachments(&out)
	a.core, a.deferred, a.handling = nil, nil, handling{}
	t.failing = append(t.failing, a)
	out.Send(s.cfg.Gateway)
}

// failsOnlyInput reports whether the actor can go on without the input that has failed.
func (a *activation) failsOnlyInput(f *guard.Fault) bool {
	if !f.Panicked() {
		return false // its rows make no sense
	}
	if failed := a.handling.stage; failed != stageAck && failed != stageInput {
		return false // the load or the tick would fail before every other input too
	}
	switch in := a.handling.input.(type) {
	case *nodepb.Ask:
		return !asksDeletion(a.kind, in) // the quarantine has its own way to delete
	case actor.Resume:
		return false
	case actor.Relayed:
		fromOutbox := len(a.inputs.arrivals) > 0 && a.inputs.arrivals[0].pair != nil
		return !fromOutbox
	}
	return true
}

// suspend drops the input that has failed. The other inputs wait for the restart.
func (a *activation) suspend(f *guard.Fault, out *notices.List) {
	s := a.shard
	s.log.Error("an actor panicked", "user", a.id, "input", fmt.Sprintf("%T", a.handling.input), "reason", f.Cause, "stack", f.Stack)
	s.cfg.Metrics.dropInput.Inc()
	s.cfg.Metrics.Restarts.Inc()

	a.state = suspended
	if a.handling.input != nil {
		out.Refuse(notices.AppendRequest(nil, a.id, a.handling.input.Traits()), internalError())
	}
	a.inputs.dropArrivals()
}

// giveUp leaves the actor's inputs to its quarantine.
func (a *activation) giveUp(r *faultRecord) {
	q := &a.shard.quarantine
	for _, x := range a.inputs.arrivals {
		if x.pair != nil {
			q.park(r, x)
		}
	}
	if a.handling.input != nil {
		q.take(r, a.handling.input)
	}
	for _, in := range a.inputs.waiting {
		q.take(r, in)
	}
	a.state, a.inputs = stopping, inputQueue{}
}

// revive restarts the suspended actors and ends the stopping ones, once their batches are settled.
func (t *actorTable) revive() {
	if len(t.failing) == 0 || t.current != nil {
		return
	}
	s := t.shard
	failing := t.failing
	t.failing = nil
	for _, a := range failing {
		switch {
		case a.batch > s.batches.settled:
			t.failing = append(t.failing, a)
		case a.state == stopping:
			t.vacate(a, nil, 0)
			s.engine.stopFailed(a)
		default:
			a.state = running
			s.engine.restart(a)
			if a.kind.Resumes {
				a.inputs.waiting = append(a.inputs.waiting, actor.Resume{})
			}
			t.runWaiting(a)
		}
	}
}

// outcome is the result of a call into an actor's code.
type outcome struct {
	err    error // the store's error, or a *guard.Fault
	blamed guard.Blame
}

// storeErr returns the error unless it is the actor's own fault.
func (o outcome) storeErr() error {
	if guard.AsFault(o.err) != nil {
		return nil
	}
	return o.err
}

// call runs an actor's code outside its steps, on any goroutine. rows, if not nil, are what the code reads.
func (s *Shard) call(id string, rows *actorrows.Rows, code func() error) outcome {
	watch := &s.cfg.System.watch
	c := watch.Take()
	defer watch.Put(c)
	if rows != nil {
		rows.Call = c
	}
	err := c.Run(id, code)
	return outcome{err, c.Blamed}
}

// succeeded reports whether a call has succeeded. After the actor's fault it has the actor supervised,
// and after the store's error it stops the shard.
func (s *Shard) succeeded(id string, o outcome) bool {
	if err := o.storeErr(); err != nil {
		s.fail(fmt.Errorf("read the rows of %q: %w", id, err))
		return false
	}
	s.reportFault(o.blamed.Actor, o.blamed.Fault)
	s.reportFault(id, guard.AsFault(o.err))
	return o.err == nil
}

// reportFault has an actor supervised for a fault outside its steps, unless f is nil.
func (s *Shard) reportFault(id string, f *guard.Fault) {
	if f != nil && s.Leading() {
		s.broadcasts.add(broadcast{to: []string{id}, input: reportedFault{f}, wake: true})
	}
}

// reportedFault is an input that fails with the given fault.
type reportedFault struct{ fault *guard.Fault }

func (reportedFault) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// Stuck returns the actors whose code does not end. Call it once a second, from one goroutine that is not the loop.
func (y *System) Stuck() []string { return y.watch.Sample() }

// Stacks returns the stacks of all goroutines that run an actor's code.
func Stacks() string { return guard.Stacks() }
