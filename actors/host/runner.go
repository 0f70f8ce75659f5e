package host

import (
	"errors"
	"iter"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/guard"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// idleRunners is the most runners that a System keeps for reuse.
const idleRunners = 64

var errClosed = errors.New("host: the system is closed")

// runner runs a core's code as a coroutine, so that a step can begin on the loop and end on a
// worker. It is the step's Reader: at the first row that the cache lacks it pauses, and a worker
// continues it with the rows of that same moment. The step cannot tell.
//
// Abandoning the step and repeating it would need cores that change nothing before their last read.
type runner struct {
	resume func() (ended, ok bool)
	pause  func(ended bool) bool
	stop   func()

	// For reuse.
	rows        actorRows
	scratch     actor.Scratch
	unreachable func(conn uint64) bool

	task
}

// task is one step, or the load of a core. It belongs to the worker while it is moved.
type task struct {
	actor       *activation
	core        actor.Core         // nil: load it
	attachments []actor.Attachment // before a load, or after a step that may change them
	ctx         actor.Context
	in          actor.Input
	traits      nodepb.Traits

	source Reader
	moved  bool
	silent []uint64 // the actor's unreachable connections when it moved

	out    actor.Output
	status coreStatus
	err    error // of the store, or a *guard.Fault
}

// runners are those of one loop.
type runners struct {
	idle  []*runner
	all   map[*runner]bool
	watch *guard.Watch
}

func (p *runners) take() *runner {
	if n := len(p.idle) - 1; n >= 0 {
		r := p.idle[n]
		p.idle = p.idle[:n]
		return r
	}
	r := &runner{}
	r.rows.reader, r.rows.call, r.unreachable = r, p.watch.Take(), r.isUnreachable
	r.resume, r.stop = iter.Pull(func(pause func(bool) bool) {
		r.pause = pause
		for r.run(); pause(true); {
			r.run()
		}
	})
	p.all[r] = true
	return r
}

// put takes back a runner whose task has ended.
func (p *runners) put(r *runner) {
	r.task, r.rows.base = task{}, nil // base would keep its activation in memory
	if len(p.idle) < idleRunners {
		p.idle = append(p.idle, r)
		return
	}
	r.stop()
	p.watch.Put(r.rows.call)
	delete(p.all, r)
}

func (p *runners) close() {
	for r := range p.all {
		r.stop()
	}
}

func (r *runner) run() { r.err = r.rows.call.Run(r.actor.id, r.runCore) }

func (r *runner) runCore() (err error) {
	if r.core == nil {
		r.core, err = r.actor.kind.Load(r.actor.id, &r.rows, r.attachments)
	} else if err = r.core.Prepare(r.in, &r.rows); err == nil {
		r.out = r.core.Step(r.ctx, r.in)
		err = r.out.Err
	}
	if err != nil {
		return err
	}

	r.status = statusOf(r.core)
	if r.traits.ChangesAttachments {
		r.attachments = r.core.Attachments()
	}
	return nil
}

// finishOn runs the rest of a paused task.
func (r *runner) finishOn(rows Reader) {
	r.source, r.moved = rows, true
	r.resume()
}

// missed reports whether err means that the task must move.
func (r *runner) missed(err error) bool {
	return err != nil && !r.moved && r.actor.shard.cfg.Cache != nil
}

// Get implements Reader.
func (r *runner) Get(key []byte) (value []byte, ok bool, err error) {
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
func (r *runner) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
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

func (r *runner) isUnreachable(conn uint64) bool {
	if r.moved {
		return slices.Contains(r.silent, conn)
	}
	return r.actor.shard.cfg.Unreachable(conn)
}
