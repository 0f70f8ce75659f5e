package host

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/observe"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// An outbox keeps the order between two shards, so a step for a quarantined actor would hold up all steps behind it.
// The actor's shard therefore takes the step, and parks it in its own rows.

// errCannotPark leaves a step in its source's outbox.
var errCannotPark = errors.New("host: the actor is quarantined, and the feature level allows no parked steps")

// owedWork is a storepb.QuarantineRow.
type owedWork struct {
	first, next, bytes, dropped uint64
	era, redeliver              bool
}

func (w owedWork) steps() int { return int(w.next - w.first) }
func (w owedWork) any() bool  { return w.steps() > 0 || w.era }

// owedChange lets a lost batch be undone.
type owedChange struct {
	record *faultRecord
	before owedWork
}

// park takes a step from an outbox for a quarantined actor, as part of the open batch. A full queue drops the step.
func (q *quarantine) park(r *faultRecord, x arrival) error {
	s, owed, size := q.shard, r.owed, uint64(x.step.SizeVT())
	if s.cfg.Level() < feature.ParkedSteps && !owed.any() {
		return errCannotPark
	}

	if owed.steps() >= limits.ParkedSteps || owed.bytes+size > limits.ParkedBytes {
		owed.dropped++
		s.traceParking(observe.Discarded, x.step)
		s.cfg.Metrics.dropStep.Inc()
		if powerOfTwo := owed.dropped&(owed.dropped-1) == 0; powerOfTwo {
			s.log.Error("dropping steps, because too many wait for a quarantined actor", "actor", r.id, "dropped", owed.dropped)
		}
	} else {
		q.write(mailbox.RowOf("", mailbox.Parked, mailbox.ParkedSuffix(r.id, owed.next), x.step))
		s.traceParking(observe.Parked, x.step)
		owed.next++
		owed.bytes += size
		if r.trial != nil {
			r.trial.late = append(r.trial.late, x.step)
		}
	}

	q.setOwed(r, owed)
	s.relay.taken(x)
	return nil
}

// unpark deletes the first parked steps, which have this size together.
func (q *quarantine) unpark(r *faultRecord, steps int, size uint64) {
	owed := r.owed
	for range steps {
		q.write(mailbox.RowOf("", mailbox.Parked, mailbox.ParkedSuffix(r.id, owed.first), nil))
		owed.first++
	}
	owed.bytes -= min(owed.bytes, size)
	q.setOwed(r, owed)
}

func (q *quarantine) setOwed(r *faultRecord, w owedWork) {
	b := q.shard.batches.open
	b.owed = append(b.owed, owedChange{r, r.owed})
	r.owed, r.batch = w, b.token

	if !w.any() {
		q.write(mailbox.RowOf("", mailbox.Quarantine, []byte(r.id), nil))
		return
	}
	row := &storepb.QuarantineRow{First: w.first, Next: w.next, Bytes: w.bytes, Dropped: w.dropped, OwesEra: w.era, Redeliver: w.redeliver}
	q.write(mailbox.RowOf("", mailbox.Quarantine, []byte(r.id), row))
}

func (q *quarantine) write(m *storepb.Mutation, encodeErr error) {
	invariant.Check(encodeErr == nil, "host: encode a row of a quarantine: %v", encodeErr)
	q.shard.relay.addOwn(q.shard.batches.openFor(patience.Lazy), m)
}

// rollback undoes the changes of lost batches. An actor that owes work again returns to its quarantine.
func (q *quarantine) rollback(lost []owedChange) {
	for _, change := range slices.Backward(lost) {
		r := change.record
		r.owed = change.before
		r.quarantined = r.quarantined || r.owed.any()
	}
}

// Owing is an actor with its stored row.
type Owing struct {
	Actor string
	Row   *storepb.QuarantineRow
}

// ReadOwing reads, from a shard's own rows, the actors that owe work from a quarantine.
func ReadOwing(rows actor.Rows) (list []Owing, err error) {
	err = rows.Scan(byte(mailbox.Quarantine), nil, nil, func(id, value []byte) error {
		row := &storepb.QuarantineRow{}
		list = append(list, Owing{string(id), row})
		return row.UnmarshalVT(value)
	})
	if err != nil {
		return nil, fmt.Errorf("read the quarantined actors: %w", err)
	}
	return list, nil
}

// restore quarantines the actors that owe work. Their trials are due at once.
func (q *quarantine) restore(list []Owing) {
	now := q.shard.cfg.Now()
	for _, x := range list {
		if !validID(x.Actor) || q.shard.cfg.Kinds.Of(x.Actor) == nil {
			continue
		}
		r, row := q.recordOf(x.Actor), x.Row
		r.quarantined, r.since, r.at, r.cause = true, now, now, "it has work left from an earlier quarantine"
		r.owed = owedWork{row.GetFirst(), row.GetNext(), row.GetBytes(), row.GetDropped(), row.GetOwesEra(), row.GetRedeliver()}
	}
}

// readParked reads one page of an actor's steps from the shard's own rows, from the number first and below end.
func readParked(rows actor.Rows, id string, first, end uint64) (steps []*storepb.Step, err error) {
	size := 0
	for n := first; n < end && len(steps) < limits.ParkedPage && size < limits.PageBytes; n++ {
		value, ok, err := rows.Get(byte(mailbox.Parked), mailbox.ParkedSuffix(id, n))
		if err != nil {
			return nil, err
		}
		step := &storepb.Step{}
		if !ok || step.UnmarshalVT(value) != nil {
			return nil, fmt.Errorf("parked step %d is missing or damaged", n)
		}
		steps, size = append(steps, step), size+len(value)
	}
	return steps, nil
}
