package host

import (
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// detaches handles client disconnects for inactive actors. A hundred thousand disconnects may arrive at once, and none
// may be refused. Most are handled without loading the actor (actor.Kind.Detach). For the rest, actors are loaded a few
// at a time, so that the loop and the Loader stay available for inputs that a client is waiting for. This limit also
// applies to an actor whose rows are cached, because the cache may lack one of the rows.
type detaches struct {
	shard *Shard

	// Steps without a core. The store lacks their writes until their batch is settled, so a load must wait for that.
	written map[string]uint64 // the batch, by actor
	blocked []*activation     // the loads that wait

	// Steps that need a core. Nothing is dropped: each stands for a connection that has ended, and is smaller than its session.
	waiting map[string][]actor.Input // by actor
	turns   []string                 // may name actors that were activated meanwhile
	loading []*activation
}

// take deals with a Detach, unless the actor should be activated as for any input.
func (d *detaches) take(id string, m *nodepb.Detach) (taken bool) {
	if d.waiting[id] != nil {
		d.queueUnlessRepeated(id, m)
		return true
	}
	if m.GetAgain() && d.written[id] != 0 {
		return true // the first Detach is answered when the batch with its writes is settled
	}

	out, recordSuffices := d.stepWithoutCore(id, m)
	switch {
	case recordSuffices:
		d.endFromRecord(id, m, out)
	case d.shard.cfg.Loader != nil:
		d.queueForLoader(id, m)
	default:
		return false
	}
	return true
}

// queueUnlessRepeated adds a Detach to those that wait. The gateway sends a repetition again until it is answered.
func (d *detaches) queueUnlessRepeated(id string, m *nodepb.Detach) {
	if !m.GetAgain() {
		d.waiting[id] = append(d.waiting[id], m)
	}
}

func (d *detaches) queueForLoader(id string, m *nodepb.Detach) {
	if d.waiting == nil {
		d.waiting = map[string][]actor.Input{}
	}
	d.waiting[id] = []actor.Input{m}
	d.turns = append(d.turns, id)
	d.advance()
}

// stepWithoutCore returns the output of a Detach, if the actor's kind can tell it from the record alone.
func (d *detaches) stepWithoutCore(id string, m *nodepb.Detach) (out actor.Output, ok bool) {
	s, records := d.shard, d.shard.actors.records
	kind := s.cfg.Kinds.Of(id)
	if kind.Detach == nil || s.roll.open() { // during a roll call, the record may lack the other sessions
		return out, false
	}
	var attachments []actor.Attachment
	if n := records.Find(id); n != 0 {
		attachments = records.Attached(n, nil)
	}

	o := s.call(id, nil, func() error {
		out, ok = kind.Detach(s.context(id, s.cfg.Now()), id, attachments, m)
		return nil
	})
	succeeded := s.succeeded(id, o)
	return out, ok && succeeded
}

// endFromRecord removes the session from the actor's record, and adds the output of stepWithoutCore to the open batch.
func (d *detaches) endFromRecord(id string, m *nodepb.Detach, out actor.Output) {
	s, t := d.shard, &d.shard.actors
	step := stepResult{in: m, traits: m.Traits(), out: out}
	if n := t.records.Find(id); n != 0 {
		t.scratch = t.records.Detach(n, t.scratch[:0])
		t.records.Attach(n, slices.DeleteFunc(t.scratch, func(a actor.Attachment) bool { return a.Conn == step.traits.Conn }))
		if r := t.records.At(n); !r.Attached() && r.Timer == 0 {
			t.records.Remove(n)
		}
	}

	by := author{id: id, kind: s.cfg.Kinds.Of(id)}
	s.batches.collect(&by, &step)
	if by.batch == 0 {
		return
	}
	if d.written == nil {
		d.written = map[string]uint64{}
	}
	d.written[id] = by.batch
}

// advance activates the next actors whose disconnects wait.
func (d *detaches) advance() {
	d.loading = slices.DeleteFunc(d.loading, func(a *activation) bool { return a.state != loading })
	for len(d.turns) > 0 && len(d.loading) < limits.DetachLoads && d.shard.Leading() {
		if id := fifo.Shift(&d.turns); d.waiting[id] != nil {
			d.shard.actors.activate(id, d.waiting[id][0])
		}
	}
}

// idle reports whether every disconnect has had its step.
func (d *detaches) idle() bool { return len(d.waiting)+len(d.loading) == 0 }

// load begins to load a new activation, once the store has all that was written for it. The disconnects
// that wait become its first inputs, so that no later input finds the device online.
func (d *detaches) load(a *activation, first actor.Input) {
	batches := &d.shard.batches
	if batch := d.written[a.id]; batch > batches.settled {
		a.state, d.blocked = loading, append(d.blocked, a)
		if batch == batches.open.token {
			batches.openFor(patience.Awaited)
		}
	} else {
		a.startLoad(first)
	}

	earlier := d.waiting[a.id]
	if earlier == nil {
		return
	}
	if a.ready() { // the caller would run its own input first
		a.await(func(Reader) {}, func() {})
	}
	a.inputs.waiting, d.loading = earlier, append(d.loading, a)
	delete(d.waiting, a.id)
	if len(d.waiting) == 0 {
		d.waiting, d.turns = nil, nil // a map never shrinks
	}
}

// settled continues the loads that have waited for a batch. Their first input loads the core.
func (d *detaches) settled() {
	if len(d.written) == 0 {
		return
	}
	maps.DeleteFunc(d.written, func(_ string, batch uint64) bool { return batch <= d.shard.batches.settled })
	if len(d.written) == 0 {
		d.written = nil
	}

	blocked := d.blocked
	d.blocked = nil
	for _, a := range blocked {
		if d.written[a.id] != 0 {
			d.blocked = append(d.blocked, a)
		} else if a.state == loading {
			a.endWait()
		}
	}
}
