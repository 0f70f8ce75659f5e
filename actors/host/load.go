package host

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
)

// Loader reads rows off the loop.
type Loader interface {
	// Read runs work on another goroutine, where it may scan the rows under prefix,
	// and afterwards runs done on the loop. It returns false if it is too busy.
	Read(prefix []byte, work func(scan ScanFunc), done func()) bool
}

// startLoad loads a new activation's core, and the rows for its first input, with
// the Loader. Inputs wait meanwhile. If there is no Loader, or it is too busy, the
// first step loads the core on the loop.
//
// The worker sees current rows: only an actor's own steps write them, and an actor
// leaves memory only when its batches are settled.
func (a *activation) startLoad(first actor.Input) {
	s := a.shard
	if s.cfg.Loader == nil {
		return
	}
	attachments := s.actors.records.attached(a.record, nil)
	var core actor.Core
	work := func(scan ScanFunc) {
		// After an error or a panic the core stays nil. The first step then repeats
		// the load on the loop, which reports the one and supervises the other.
		defer func() { _ = recover() }()
		rows := &actorRows{scan: scan, base: a.rows.base}
		if c, err := a.kind.Load(a.id, rows, attachments); err == nil && c.Prepare(first, rows) == nil {
			core = c
		}
	}
	if s.cfg.Loader.Read(a.rows.base, work, func() { a.finishLoad(core) }) {
		a.state = loading
	}
}

// finishLoad runs the inputs that waited for the core.
func (a *activation) finishLoad(core actor.Core) {
	s, t := a.shard, &a.shard.actors
	if a.state != loading {
		return // the term has ended
	}
	a.state = running
	if core != nil {
		t.scratch = t.records.detach(a.record, t.scratch[:0])
		a.core = core
		a.noteAttachments(t.scratch)
	}
	if len(a.waiting) > 0 {
		t.run(a, shift(&a.waiting))
	} else {
		t.arm(a)
	}
	for len(a.early) > 0 {
		r := shift(&a.early)
		s.TakePosted(r.src, r.step)
	}
	s.relay.resume()
}

// waitsForLoad starts loading the actor that a step is for, if that is necessary.
// It returns the activation while it is loading, and otherwise nil.
func (t *actorTable) waitsForLoad(in actor.Relayed) *activation {
	id, cfg := in.Step.GetTo(), &t.shard.cfg
	a := t.find(id)
	if a == nil && cfg.Loader != nil && validID(id) && cfg.Kinds.Of(id) != nil {
		a = t.activate(id, in)
	}
	if a == nil || a.state != loading {
		return nil
	}
	return a
}

// retain returns an input that stays valid after Tell returns, when its sender may
// reuse the original.
func retain(in actor.Input) actor.Input {
	if m, ok := in.(proto.Message); ok {
		return proto.Clone(m).(actor.Input)
	}
	return in
}
