package host

import (
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/host/internal/wheel"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

const (
	// timersPerTick bounds one Tick, since each timer may load an actor.
	timersPerTick = 128
	// retryDelay is the time in milliseconds after which a deadline or a
	// hibernation that was not possible is tried again.
	retryDelay = 1000
	// briefIdle replaces Config.Idle for an actor that is empty or has had only inputs with the trait Brief. Most such
	// actors get no further input for hours, and each uses a few kilobytes. With a longer idle time, they would fill
	// the memory during a reconnect storm, a bulk import, or a flood of requests for nonexistent names.
	briefIdle = time.Second
)

// usage decides when an activation hibernates. Times are in milliseconds.
type usage struct {
	lastInput uint64
	timerAt   uint64 // when its timer fires; 0 if that is not known
	chatting  bool   // it has had an input that is not Brief
	cached    bool   // the cache had rows of the actor at its activation
	// polled is set when a long poll requests typing indicators and signals. The actor can buffer these until the next
	// poll only while it is loaded.
	polled bool
}

func (t *actorTable) fireTimers(now uint64) {
	t.wheel.Advance(now, timersPerTick, func(record uint32) {
		if t.shard.Leading() {
			t.fire(record, now)
		}
	})
}

// fire handles the timer of a record: a deadline, or the end of the idle time.
func (t *actorTable) fire(record uint32, now uint64) {
	s := t.shard
	t.records.At(record).Timer = 0
	a, tick := t.of(record), s.actorTick()
	if a == nil {
		// The step arms the next timer. If the tick is refused, it is still due.
		if tick.Expiry == 0 || s.Tell(t.records.ID(record), tick) != nil {
			t.wakeAt(record, now+retryDelay)
		}
		return
	}
	a.usage.timerAt = 0
	setBack := now < a.usage.lastInput
	if !a.kind.Resumes { // otherwise stageResume must see that the clock was set back
		a.usage.lastInput = min(a.usage.lastInput, now)
	}
	canStep := a.core != nil && a.state == running
	needsTick := canStep && (a.due(now) || setBack && a.kind.Resumes)
	ticked := needsTick && s.Tell(a.id, tick) == nil && t.slots[a.slot] == a
	if ticked || now < a.usage.lastInput+a.idleTime() || !t.hibernate(a) {
		t.armAfter(a, now)
	}
}

// arm sets an activation's timer for its deadline or the end of its idle time,
// whichever is first. Inputs never postpone a timer: fire sets it again.
func (t *actorTable) arm(a *activation) { t.armAfter(a, 0) }

// armAfter is arm, but turns a time that has passed by now into a retry.
func (t *actorTable) armAfter(a *activation, now uint64) {
	due := a.usage.lastInput + a.idleTime()
	if due <= now+1 {
		due = now + retryDelay // a hibernation that was not possible must not delay the deadline
	}
	if a.core != nil {
		if d := a.deadline(); d != 0 {
			due = min(due, d)
		}
	}
	if now != 0 && due <= now+1 {
		due = now + retryDelay
	}
	if a.usage.timerAt != 0 && a.usage.timerAt <= due+wheel.Tick {
		return // the usual case touches neither the record nor the wheel
	}
	r := t.records.At(a.record)
	if r.Timer != 0 && t.wheel.Due(r.Timer) > due+wheel.Tick {
		t.wheel.Cancel(r.Timer)
		r.Timer = 0
	}
	if r.Timer == 0 {
		r.Timer = t.wheel.Arm(due, a.record)
	}
	a.usage.timerAt = t.wheel.Due(r.Timer)
}

// due reports whether the core needs a tick. Expiry waits for a trusted clock. Work that was put
// off by a full outbox, during which the core is not idle, does not wait for it.
func (a *activation) due(now uint64) bool {
	d := a.deadline()
	return d != 0 && d <= now && (!a.status.Idle || d <= a.shard.actorTick().Clock())
}

func (a *activation) deadline() uint64 {
	return a.status.Deadline(a.shard.cfg.History(), a.shard.cfg.Lag())
}

func (s *Shard) actorTick() actor.Tick { return actor.Tick{Expiry: s.cfg.Expiry(), Lag: s.cfg.Lag()} }

// brief reports whether the actor is empty or has had only Brief inputs.
func (a *activation) brief() bool { return !a.usage.chatting || a.core != nil && a.status.Empty }

// idleTime is how long the activation stays without input, in milliseconds.
func (a *activation) idleTime() uint64 {
	idle := a.shard.cfg.Idle
	if a.brief() {
		idle = min(idle, briefIdle)
	}
	if a.usage.polled {
		idle = max(idle, limits.PolledEphemeralFor)
	}
	return millis.Of(idle)
}

// wakeAt sets the timer of a hibernated actor, and removes its record if that
// holds nothing. A deadline beyond the horizon is left for a sweep to find.
func (t *actorTable) wakeAt(record uint32, deadline uint64) {
	r := t.records.At(record)
	if r.Timer != 0 {
		t.wheel.Cancel(r.Timer)
		r.Timer = 0
	}
	if deadline != 0 && deadline < t.horizon() {
		r.Timer = t.wheel.Arm(deadline, record)
	}
	if !r.Attached() && r.Timer == 0 && r.Slot == 0 {
		t.records.Remove(record)
	}
}

// horizon is the latest deadline that gets a timer. Two sweeps run before it.
func (t *actorTable) horizon() uint64 {
	return t.shard.cfg.Now() + 2*millis.Of(t.shard.cfg.SweepEvery)
}
