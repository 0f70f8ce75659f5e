package host

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/runner"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Loader reads rows off the loop.
type Loader interface {
	// Read runs work on another goroutine, and afterwards runs done on the loop. Work sees the rows
	// under prefix as they are at this call. If keep is set, the Cache keeps what it reads.
	Read(prefix []byte, keep bool, work func(Reader), done func())
	// Busy reports that so many reads wait that the host should refuse what needs another.
	Busy() bool
}

// Cache has some of the Store's rows in memory. Reading any other is an error, which a Scan returns
// before its first row.
type Cache interface {
	Reader
	// Has reports whether any row under an actor's prefix is kept.
	Has(prefix []byte) bool
	// Forget drops the rows under the prefix of an actor or a shard.
	Forget(prefix []byte)
}

// mustRefuse reports whether an input may not activate its actor, because the Loader is busy.
// An active actor waits for one read at most, so this bounds their reads.
func (t *actorTable) mustRefuse(id string, in actor.Input) bool {
	cfg := &t.shard.cfg
	return cfg.Loader != nil && cfg.Loader.Busy() && !in.Traits().Essential && (cfg.Cache == nil || !cfg.Cache.Has(cfg.Space.User(id)))
}

// startLoad loads a new activation's core, and the rows for its first input: from the cache,
// or else with the Loader. Inputs wait for the Loader. Without a Loader, the first input loads the core.
//
// The worker sees current rows: only an actor's own steps write them, and an actor
// leaves memory only when its batches are settled.
func (a *activation) startLoad(first actor.Input) {
	s := a.shard
	if s.cfg.Loader == nil {
		return
	}
	defer s.stopwatch().charge(a.id)
	if a.usage.cached = s.cfg.Cache != nil && s.cfg.Cache.Has(a.base); a.usage.cached {
		if a.adopt(a.tryCache(first)); a.core != nil {
			return
		}
	}

	attachments := s.actors.records.Attached(a.record, nil)
	var loaded loadedCore
	a.await(func(r Reader) {
		if loaded = a.tryLoad(&actorrows.Rows{Reader: r, Base: a.base}, attachments, first); loaded.core != nil {
			a.tryRead(r, a.readsOf(loaded.core, first))
		}
	}, func() { a.adopt(loaded) })
}

// tryCache is tryLoad on the loop, which can reuse the table's memory.
func (a *activation) tryCache(first actor.Input) loadedCore {
	t := &a.shard.actors
	t.scratch = t.records.Attached(a.record, t.scratch[:0])
	t.rows.Reader, t.rows.Base = a.shard.cfg.Cache, append(t.rows.Base[:0], a.base...)
	return a.tryLoad(&t.rows, t.scratch, first)
}

type loadedCore struct {
	core   actor.Core
	status runner.Status
}

// tryLoad returns no core after any failure. If all tries fail, the first input repeats the load, under supervision.
func (a *activation) tryLoad(rows *actorrows.Rows, attachments []actor.Attachment, first actor.Input) (loaded loadedCore) {
	o := a.shard.call(a.id, rows, func() error {
		core, err := a.kind.Load(a.id, rows, attachments)
		if err == nil && core.Prepare(first, rows) == nil {
			loaded = loadedCore{core, runner.StatusOf(core)}
		}
		return nil
	})
	if o.err != nil {
		return loadedCore{}
	}
	return loaded
}

func (a *activation) adopt(loaded loadedCore) {
	if t := &a.shard.actors; loaded.core != nil {
		t.scratch = t.records.Detach(a.record, t.scratch[:0])
		a.core, a.status = loaded.core, loaded.status
		a.noteAttachments(t.scratch)
	}
}

// readsOf asks the core which rows an input needs. It ignores a fault, because no step depends on what is read ahead.
func (a *activation) readsOf(core actor.Core, in actor.Input) (reads actor.Reads) {
	if p, ok := core.(actor.Prefetcher); ok {
		a.shard.call(a.id, nil, func() error {
			reads = p.Reads(in)
			return nil
		})
	}
	return reads
}

// tryRead reports whether the reads succeed.
func (a *activation) tryRead(r Reader, reads actor.Reads) bool {
	if reads.Run == nil {
		return true
	}
	rows := &actorrows.Rows{Reader: r, Space: &a.shard.cfg.Space, Base: a.base}
	return a.shard.call(a.id, rows, func() error { return reads.Run(rows) }).err == nil
}

// prefetch has the Loader read at once what an input and those behind it need, if the cache lacks
// the rows of the first. Otherwise each would wait for a worker in turn. It reports whether it has
// put the input back into the queue.
func (a *activation) prefetch(in actor.Input) bool {
	if a.inputs.prefetched > 0 {
		a.inputs.prefetched--
		return false
	}
	if cache := a.shard.cfg.Cache; len(a.inputs.waiting) == 0 || cache == nil || a.tryRead(cache, a.readsOf(a.core, in)) {
		return false
	}
	a.inputs.waiting = slices.Insert(a.inputs.waiting, 0, in)
	a.inputs.prefetched = len(a.inputs.waiting)
	all := make([]actor.Reads, len(a.inputs.waiting))
	for i, in := range a.inputs.waiting {
		all[i] = a.readsOf(a.core, in)
	}
	a.await(func(r Reader) {
		for _, reads := range all {
			a.tryRead(r, reads)
		}
	}, func() {})
	return true
}

// await makes inputs wait while the Loader runs work. Afterwards it calls then on the loop.
func (a *activation) await(work func(Reader), then func()) {
	s := a.shard
	a.state = loading
	s.cfg.SlowSends.BeginLoad(s.cfg.Shard, a.id)
	s.cfg.Loader.Read(s.prefix, true, work, func() {
		s.cfg.SlowSends.EndLoad(s.cfg.Shard, a.id)
		if a.state != loading {
			return
		}
		then()
		a.endWait()
	})
}

// endWait lets an actor that has been loading take its inputs.
func (a *activation) endWait() {
	s := a.shard
	a.state = running
	s.actors.runWaiting(a)
	s.relay.resume()
	s.detaches.advance()
}

// readAhead starts loading the actor or the rows for a step that waits behind another.
func (t *actorTable) readAhead(in actor.Relayed) {
	id, cfg := in.Step.GetTo(), &t.shard.cfg
	if cfg.Loader == nil || cfg.Loader.Busy() || !validID(id) || cfg.Kinds.Of(id) == nil {
		return
	}
	if t.shard.quarantine.of(id) != nil {
		return
	}
	if a := t.find(id); a == nil {
		t.activate(id, in)
	} else if reads := a.readsOf(a.core, in); cfg.Cache != nil && !a.tryRead(cfg.Cache, reads) {
		cfg.Loader.Read(t.shard.prefix, true, func(r Reader) { a.tryRead(r, reads) }, func() {})
	}
}

// Reader reads rows. Keys and values are valid during the call, or until the next one.
type Reader = actorrows.Reader

func (s *Shard) rowsIn(r Reader, id string) *actorrows.Rows {
	return actorrows.New(r, nil, &s.cfg.Space, id)
}

// memory returns the rows that the loop may read. Only the leader may use them.
func (s *Shard) memory() Reader {
	if s.cfg.Cache != nil {
		return s.cfg.Cache
	}
	return s.cfg.Store
}

// fetch runs read on the shard's own rows as they are now, and calls then with the result. That
// happens at once if the rows are in memory. Otherwise a worker runs read again, and the loop calls then
// unless the term has ended. An error stops the shard.
func fetch[T any](s *Shard, read func(*actorrows.Rows) (T, error), then func(T)) {
	result, err := read(s.rowsIn(s.memory(), ""))
	epoch := s.epoch
	done := func() {
		switch {
		case s.epoch != epoch || s.failed != nil:
		case err != nil:
			s.fail(err)
		default:
			then(result)
		}
	}
	if err == nil || s.cfg.Cache == nil {
		done()
		return
	}
	s.cfg.Loader.Read(s.prefix, false, func(r Reader) { result, err = read(s.rowsIn(r, "")) }, done)
}

// StoredRows reads the rows of a shard that is not running.
func StoredRows(from Store, space mailbox.Space) actor.ShardRows {
	return GuardedRows(from, space, nil)
}

// GuardedRows is StoredRows for an actor's code that runs under the given guard.
func GuardedRows(from Reader, space mailbox.Space, call *guard.Call) actor.ShardRows {
	return &actorrows.Rows{Reader: from, Call: call, Space: &space, Base: space.User("")}
}

// ReadEra reads the era from a shard's own rows.
func ReadEra(rows actor.Rows) (actor.Era, error) {
	value, ok, err := rows.Get(byte(mailbox.Era), nil)
	switch {
	case !ok || err != nil:
		return 0, err
	case len(value) != 4:
		return 0, fmt.Errorf("damaged: the era has %d bytes", len(value))
	}
	return actor.Era(binary.BigEndian.Uint32(value)), nil
}
