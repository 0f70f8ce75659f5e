package host

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
)

// Loader reads rows off the loop, and leaves them in the Cache.
type Loader interface {
	// Read runs work on another goroutine, and afterwards runs done on the loop. Work sees
	// the current rows under prefix, which may be nil, and other rows as of some earlier time.
	// Read returns false if it is too busy.
	Read(prefix []byte, work func(Reader), done func()) bool
}

// Cache reads the Store, and keeps a bounded number of the results in memory.
type Cache interface {
	Reader
	// Memory returns a reader that fails instead of reading the disk.
	Memory() Reader
	// Has reports whether any row under an actor's prefix is kept.
	Has(prefix []byte) bool
	// Forget drops the rows under the prefix of an actor or a shard.
	Forget(prefix []byte)
}

// readsInARow is how often an actor waits for the Loader without becoming ready in between.
// Then it reads on the loop, so that neither rows which the cache does not keep nor a steady
// stream of new senders can hold it up.
const readsInARow = 4

// startLoad loads a new activation's core, and the rows for its first input: from the cache,
// or else with the Loader. Inputs wait for the Loader. If there is none, or it is too busy, the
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
	if a.cached = s.cfg.Cache != nil && s.cfg.Cache.Has(a.rows.base); a.cached {
		if a.adopt(a.tryLoad(s.cfg.Cache.Memory(), attachments, first)); a.core != nil {
			return
		}
	}
	var core actor.Core
	first = retain(first)
	work := func(r Reader) {
		if core = a.tryLoad(r, attachments, first); core != nil {
			a.tryRead(r, readsOf(core, first))
		}
	}
	a.await(a.rows.base, work, func() { a.adopt(core) })
}

// tryLoad returns nil after an error or a panic. In the end the first step repeats the load on
// the loop, which reports the one and supervises the other.
func (a *activation) tryLoad(r Reader, attachments []actor.Attachment, first actor.Input) actor.Core {
	defer func() { _ = recover() }()
	rows := &actorRows{reader: r, base: a.rows.base}
	if core, err := a.kind.Load(a.id, rows, attachments); err == nil && core.Prepare(first, rows) == nil {
		return core
	}
	return nil
}

func (a *activation) adopt(core actor.Core) {
	if t := &a.shard.actors; core != nil {
		t.scratch = t.records.detach(a.record, t.scratch[:0])
		a.core = core
		a.noteAttachments(t.scratch)
	}
}

func readsOf(core actor.Core, in actor.Input) actor.Reads {
	defer func() { _ = recover() }() // the step meets the cause again
	if p, ok := core.(actor.Prefetcher); ok {
		return p.Reads(in)
	}
	return actor.Reads{}
}

// tryRead reports whether the reads succeed.
func (a *activation) tryRead(r Reader, reads actor.Reads) bool {
	defer func() { _ = recover() }()
	return reads.Run == nil || reads.Run(&actorRows{reader: r, space: a.rows.space, base: a.rows.base}) == nil
}

// prefetch has the Loader read what an input needs, if that is not in memory, and with it what
// the waiting inputs need. It reports whether the input must wait.
func (a *activation) prefetch(in actor.Input) bool {
	cfg := &a.shard.cfg
	if cfg.Cache == nil || cfg.Loader == nil || a.reads >= readsInARow {
		return false
	}
	first := readsOf(a.core, in)
	if first.Run == nil || first.Done == nil && a.tryRead(cfg.Cache.Memory(), first) {
		return false
	}
	all := []actor.Reads{first}
	for _, later := range a.waiting {
		if reads := readsOf(a.core, later); reads.Run != nil && reads.Done == nil {
			all = append(all, reads)
		}
	}
	var exact []byte
	if first.Done != nil {
		exact = a.rows.base
	}
	return a.await(exact, func(r Reader) {
		for _, reads := range all {
			a.tryRead(r, reads)
		}
	}, first.Done)
}

// await makes inputs wait until the Loader has run work, and the loop has run then, which may be nil.
func (a *activation) await(prefix []byte, work func(Reader), then func()) bool {
	a.awaited++
	s, number := a.shard, a.awaited
	started := s.cfg.Loader.Read(prefix, work, func() {
		if a.state == loading && a.awaited == number {
			if then != nil {
				then()
			}
			a.finishLoad()
		}
		s.relay.resume()
		if a.state == running {
			a.reads = 0
		}
	})
	if started {
		a.state = loading
		a.reads++
	}
	return started
}

// finishLoad runs the inputs that waited for the Loader.
func (a *activation) finishLoad() {
	s, t := a.shard, &a.shard.actors
	a.state = running
	if len(a.waiting) > 0 {
		t.run(a, shift(&a.waiting))
	} else {
		t.arm(a)
	}
	early := a.early
	a.early = nil
	for _, r := range early {
		s.TakePosted(r.src, r.step)
	}
}

// waitsForLoad starts loading the actor that a step is for, or the step's rows, if that is
// necessary. It returns the activation while it is loading, and otherwise nil.
func (t *actorTable) waitsForLoad(in actor.Relayed) *activation {
	id, cfg := in.Step.GetTo(), &t.shard.cfg
	a := t.find(id)
	if a == nil && cfg.Loader != nil && validID(id) && cfg.Kinds.Of(id) != nil {
		a = t.activate(id, in)
	}
	if a != nil && (a.state == loading || a.state == running && !a.busy && a.prefetch(in)) {
		return a
	}
	return nil
}

// retain returns an input that stays valid after Tell returns, when its sender may
// reuse the original.
func retain(in actor.Input) actor.Input {
	if m, ok := in.(proto.Message); ok {
		return proto.Clone(m).(actor.Input)
	}
	return in
}
