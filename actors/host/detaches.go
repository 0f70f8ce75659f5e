package host

import (
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// detaches takes the disconnects of actors that are not active. A hundred thousand may come at once, and
// none may be refused. Most need no rows (actor.Kind.Detach). The others take turns, so that
// they leave the Loader to inputs for which a client waits.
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

// take reports whether it has dealt with a Detach. If not, the actor is activated as for any input.
func (d *detaches) take(id string, m *nodepb.Detach) bool {
	cfg, earlier := &d.shard.cfg, d.waiting[id]
	switch {
	case earlier != nil && m.GetAgain(): // the gateway repeats it until it is answered
	case earlier != nil:
		d.waiting[id] = append(earlier, m)
	case d.stepWithoutCore(id, m):
	case cfg.Loader == nil || cfg.Cache != nil && cfg.Cache.Has(cfg.Space.User(id)):
		return false
	default:
		if d.waiting == nil {
			d.waiting = map[string][]actor.Input{}
		}
		d.waiting[id], d.turns = []actor.Input{m}, append(d.turns, id)
		d.advance()
	}
	return true
}

// stepWithoutCore reports whether the actor's kind could end the session from its record alone.
func (d *detaches) stepWithoutCore(id string, m *nodepb.Detach) bool {
	s, records := d.shard, d.shard.actors.records
	by := author{id: id, kind: s.cfg.Kinds.Of(id)}
	if by.kind.Detach == nil || s.roll.open() { // during a roll call, the record may lack the other sessions
		return false
	}
	var attachments []actor.Attachment
	n := records.Find(id)
	if n != 0 {
		attachments = records.Attached(n, nil)
	}

	step, done := stepResult{in: m, traits: m.Traits()}, false
	o := s.call(id, nil, func() error {
		step.out, done = by.kind.Detach(s.context(s.cfg.Now()), id, attachments, m)
		return nil
	})
	if !s.succeeded(id, o) || !done {
		return false
	}

	if n != 0 {
		records.Detach(n, nil)
		records.Attach(n, slices.DeleteFunc(attachments, func(a actor.Attachment) bool { return a.Conn == step.traits.Conn }))
		if r := records.At(n); !r.Attached() && r.Timer == 0 {
			records.Remove(n)
		}
	}
	if s.batches.collect(&by, &step); by.batch != 0 {
		if d.written == nil {
			d.written = map[string]uint64{}
		}
		d.written[id] = by.batch
	}
	return true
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
	if delete(d.waiting, a.id); len(d.waiting) == 0 {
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
