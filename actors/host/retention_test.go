package host

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
)

// archive is a counter with one message in its history, and a deadline of its own.
type archive struct {
	actor.Core
	oldest   *uint64
	deadline uint64
}

func (a archive) OldestHistory() uint64 { return *a.oldest }
func (a archive) Deadline() uint64      { return a.deadline }

func (a archive) Step(ctx actor.Context, in actor.Input) actor.Output {
	if _, tick := in.(actor.Tick); tick && *a.oldest <= ctx.History.Cutoff(ctx.Expiry) {
		*a.oldest = 0
	}
	return a.Core.Step(ctx, in)
}

// A shorter history must not wait for the next sweep, nor for an actor's later timer.
func TestShorterHistoryWakesActors(t *testing.T) {
	for name, c := range map[string]struct {
		idle       time.Duration
		timer, off bool
	}{
		"hibernated":   {idle: 2 * time.Minute},
		"with a timer": {idle: 2 * time.Minute, timer: true},
		"turned off":   {idle: 2 * time.Minute, off: true},
		"active":       {idle: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s, kind, oldest, history := w.shards[2], counterKind(), w.now, actor.Retention{For: actor.Forever}
			a := archive{oldest: &oldest}
			if c.timer {
				a.deadline = w.now + 3_600_000
			}
			kind.Load = func(id string, rows actor.Rows, _ []actor.Attachment) (_ actor.Core, err error) {
				a.Core, err = counterKind().Load(id, rows, nil)
				return a, err
			}
			s.cfg.Kinds, s.cfg.History = actor.Kinds{kind}, func() actor.Retention { return history }
			w.lead(1)
			w.tell("alice", sendTo(7, 1, "copy c_2 x"))
			w.after(c.idle)
			s.Sweep(100)
			if history.For = 1000; c.off {
				history = actor.Retention{Floor: w.now}
			}
			s.Sweep(100)
			if w.after(2 * time.Second); oldest != 0 {
				t.Error("the message is still there")
			}
		})
	}
}

// An actor whose rows wait out a gap in time is not woken before the gap ends.
func TestAGapDelaysDeadlines(t *testing.T) {
	w := newWorld(t)
	s, kind, oldest, loads, lag := w.shards[2], counterKind(), w.now, 0, uint64(86_400_000)
	kind.Load = func(id string, rows actor.Rows, _ []actor.Attachment) (actor.Core, error) {
		loads++
		core, err := counterKind().Load(id, rows, nil)
		return archive{Core: core, oldest: &oldest, deadline: oldest}, err
	}
	s.cfg.Kinds, s.cfg.History = actor.Kinds{kind}, func() actor.Retention { return actor.Retention{For: 1000} }
	s.cfg.Expiry, s.cfg.Lag = func() uint64 { return w.now - lag }, func() uint64 { return lag }
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy c_2 x"))
	w.after(2 * time.Minute)
	s.Sweep(100)
	if w.after(time.Minute); loads != 2 || oldest == 0 {
		t.Errorf("%d loads, not those of the input and the sweep; the oldest message is %d", loads, oldest)
	}

	lag = 0
	s.Sweep(100)
	if w.after(2 * time.Second); oldest != 0 {
		t.Error("the message has outlived the gap")
	}
}

// A node that may have missed a setting runs no actors, and a term that ends meanwhile never starts.
func TestPostponedTerm(t *testing.T) {
	for _, deposed := range []bool{false, true} {
		w := newWorld(t)
		s, may := w.shards[1], false
		s.cfg.MayLead = func() bool { return may }
		w.lead(1)
		if s.Tick(); s.Leading() {
			t.Fatal("the shard did not wait")
		}
		if may = true; deposed {
			s.Follow()
		}
		if s.Tick(); s.Leading() == deposed {
			t.Errorf("deposed %v: leading %v", deposed, s.Leading())
		}
	}
}
