package host

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
)

// An actor is restarted up to restartsAllowed times within restartWindow. The
// next panic stops it.
const (
	restartsAllowed = 3
	restartWindow   = 10_000 // milliseconds
)

// panicked suspends the actor whose step has just panicked. The step produced no
// output, but may have changed the core in part. So the core is discarded with its
// attachments, and the input is dropped.
func (t *actorTable) panicked(reason any) {
	s, a := t.shard, t.current
	now := s.cfg.Now()
	p := cmp.Or(a.panicked, &corePanic{reason, debug.Stack()})
	s.log.Error("an actor panicked", "user", a.id, "input", fmt.Sprintf("%T", a.input), "reason", loggable(p.reason), "stack", string(p.stack))
	s.cfg.Metrics.dropInput.Inc()
	s.cfg.Metrics.Restarts.Inc()
	a.failures = append(slices.DeleteFunc(a.failures, func(at uint64) bool { return at+restartWindow <= now }), now)
	a.state = suspended
	if len(a.failures) > restartsAllowed {
		a.state = stopping
	}
	var out notices
	if a.input != nil {
		out.refuse(appendRequest(nil, a.id, a.input.Traits()), internalError())
		a.arrived(a.input, false)
	}
	a.dropAttachments(&out)
	a.core, a.input, a.deferred, a.applying, a.panicked = nil, nil, nil, nil, nil
	a.dropArrivals()
	t.failing = append(t.failing, a)
	out.send(s.cfg.Gateway)
}

// loggable is the part of a panic value that cannot quote a payload.
func loggable(reason any) string {
	if err, ok := reason.(runtime.Error); ok {
		return err.Error()
	}
	return fmt.Sprintf("%T", reason)
}

// revive restarts or stops the suspended actors whose batches are settled.
func (t *actorTable) revive() {
	if len(t.failing) == 0 || t.current != nil {
		return
	}
	s := t.shard
	var out notices
	failing := t.failing
	t.failing = nil
	for _, a := range failing {
		switch {
		case a.batch > s.batches.settled:
			t.failing = append(t.failing, a)
		case a.state == stopping:
			s.log.Error("stopping an actor that keeps panicking", "user", a.id)
			out.refuse(a.waitingRequests(), internalError())
			t.vacate(a, nil, 0)
			a.waiting = nil
			s.engine.stopFailed(a)
		default:
			a.state = running
			s.engine.restart(a)
			if a.kind.Resumes {
				a.waiting = append(a.waiting, actor.Resume{})
			}
			if len(a.waiting) > 0 {
				t.run(a, shift(&a.waiting))
			} else {
				t.arm(a)
			}
		}
	}
	out.send(s.cfg.Gateway)
}
