// Package runner runs one step or load of a core: on the loop while its rows are in memory, and then on a worker.
package runner

import (
	"errors"
	"iter"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// idleRunners is the most runners that a Pool keeps for reuse.
const idleRunners = 64

var errClosed = errors.New("host: the system is closed")

// Runner runs a core's code as a coroutine, so that a step can begin on the loop and end on a
// worker. It is the step's Reader: at the first row that the cache lacks it pauses, and a worker
// continues it with the rows of that same moment. The step cannot tell.
//
// Abandoning the step and repeating it would need cores that change nothing before their last read.
type Runner struct {
	resume func() (ended, ok bool)
	pause  func(ended bool) bool
	stop   func()

	// These are reused by the next task.
	rows        actorrows.Rows
	scratch     actor.Scratch
	unreachable func(conn uint64) bool

	Task
}

// Task is one step, or the load of a core. It belongs to the worker while it is moved.
type Task struct {
	// The caller sets these before Start.
	Core        actor.Core         // nil: load it
	Attachments []actor.Attachment // those before a load, or after a step that may change them
	Context     actor.Context
	Input       actor.Input
	Traits      nodepb.Traits

	// The results.
	Output actor.Output
	Status Status
	Err    error // the store's error, or a *guard.Fault

	env    Env
	source actorrows.Reader // Env.Memory, or the worker's rows
	moved  bool
	silent []uint64 // the actor's unreachable connections when the task moved
}

// Env is what a task uses of its actor and its shard.
type Env struct {
	ID          string
	Kind        *actor.Kind
	Space       *mailbox.Space
	Base        []byte           // the prefix of the actor's rows
	Memory      actorrows.Reader // the rows that the loop may read
	Cached      bool             // Memory is a cache, whose errors mean that it lacks a row
	Unreachable func(conn uint64) bool
}

// Pool has the runners of one loop.
type Pool struct {
	idle  []*Runner
	all   map[*Runner]bool
	watch *guard.Watch
}

func NewPool(watch *guard.Watch) *Pool { return &Pool{all: map[*Runner]bool{}, watch: watch} }

// Take returns a runner with an empty task.
func (p *Pool) Take() *Runner {
	if n := len(p.idle) - 1; n >= 0 {
		r := p.idle[n]
		p.idle = p.idle[:n]
		return r
	}
	r := &Runner{}
	r.rows.Reader, r.rows.Call, r.unreachable = r, p.watch.Take(), r.isUnreachable
	r.resume, r.stop = iter.Pull(func(pause func(bool) bool) {
		r.pause = pause
		for r.run(); pause(true); {
			r.run()
		}
	})
	p.all[r] = true
	return r
}

// Put takes back a runner whose task has ended.
func (p *Pool) Put(r *Runner) {
	r.Task, r.rows.Base = Task{}, nil // Base would keep its activation in memory
	if len(p.idle) < idleRunners {
		p.idle = append(p.idle, r)
		return
	}
	r.stop()
	p.watch.Put(r.rows.Call)
	delete(p.all, r)
}

func (p *Pool) Close() {
	for r := range p.all {
		r.stop()
	}
}

// Start runs the task on the loop. If it has not ended, a worker must call FinishOn.
// conns are the actor's connections, about which a worker could not ask Env.Unreachable.
func (r *Runner) Start(env Env, conns []uint64) (ended bool) {
	r.env, r.source, r.rows.Space, r.rows.Base = env, env.Memory, env.Space, env.Base
	r.Context.Unreachable, r.Context.Rows, r.Context.Scratch = r.unreachable, &r.rows, &r.scratch
	if ended, _ = r.resume(); !ended {
		for _, conn := range conns {
			if env.Unreachable(conn) {
				r.silent = append(r.silent, conn)
			}
		}
	}
	return ended
}

// FinishOn runs the rest of a paused task.
func (r *Runner) FinishOn(rows actorrows.Reader) {
	r.source, r.moved = rows, true
	r.resume()
}

// Blamed names another actor in whose rows the task has found damage.
func (r *Runner) Blamed() guard.Blame { return r.rows.Call.Blamed }

func (r *Runner) run() { r.Err = r.rows.Call.Run(r.env.ID, r.runCore) }

func (r *Runner) runCore() (err error) {
	if r.Core == nil {
		r.Core, err = r.env.Kind.Load(r.env.ID, &r.rows, r.Attachments)
	} else if err = r.Core.Prepare(r.Input, &r.rows); err == nil {
		r.Output = r.Core.Step(r.Context, r.Input)
		err = r.Output.Err
	}
	if err != nil {
		return err
	}

	r.Status = StatusOf(r.Core)
	if r.Traits.ChangesAttachments {
		r.Attachments = r.Core.Attachments()
	}
	return nil
}

// missed reports whether err means that the task must move.
func (r *Runner) missed(err error) bool { return err != nil && !r.moved && r.env.Cached }

// Get implements Reader.
func (r *Runner) Get(key []byte) (value []byte, ok bool, err error) {
	if value, ok, err = r.source.Get(key); !r.missed(err) {
		return value, ok, err
	}
	if !r.pause(false) {
		return nil, false, errClosed
	}
	return r.source.Get(key)
}

// Scan implements Reader. The task may also move within fn, by reading another actor's rows. So fn
// gets a copy of the cache's memory, and the worker scans what is left.
func (r *Runner) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if r.moved {
		return r.source.Scan(prefix, from, fn)
	}
	var row []byte
	more, n := true, 0
	err := r.source.Scan(prefix, from, func(key, value []byte) bool {
		row, n = append(append(row[:0], key...), value...), len(key)
		more = fn(row[:n:n], row[n:])
		return more && !r.moved
	})
	switch {
	case r.moved && more:
		from = slices.Concat(row[:n], []byte{0})
	case !r.missed(err):
		return err
	case !r.pause(false):
		return errClosed
	}
	return r.source.Scan(prefix, from, fn)
}

func (r *Runner) isUnreachable(conn uint64) bool {
	if r.moved {
		return slices.Contains(r.silent, conn)
	}
	return r.env.Unreachable(conn)
}

// Status is what a core has reported about itself after its last step. Between steps the host uses this copy,
// which needs no guard. Asking a core that is not in the CPU's cache would be slow, too.
type Status struct {
	due, dueByClock, oldestHistory uint64
	Idle, Empty                    bool
}

func StatusOf(core actor.Core) Status {
	status := Status{due: core.Deadline(), Idle: core.Idle(), Empty: core.Empty()}
	if k, ok := core.(actor.Keeper); ok {
		status.oldestHistory = k.OldestHistory()
	}
	if p, ok := core.(actor.Punctual); ok {
		status.dueByClock = p.ClockDeadline()
	} else if !status.Idle {
		status.dueByClock = status.due
	}
	return status
}

// Deadline returns when the core needs a tick, for its own deadline or for its history, or 0.
func (c Status) Deadline(history actor.Retention, lag uint64) (first uint64) {
	if c.due != 0 {
		first = c.due + lag
	}
	for _, due := range [...]uint64{c.dueByClock, history.Due(c.oldestHistory, lag)} {
		if due != 0 && (first == 0 || due < first) {
			first = due
		}
	}
	return first
}
