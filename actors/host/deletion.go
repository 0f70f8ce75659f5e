package host

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// deletion deletes a quarantined actor with its kind's actor.Deletion, in bounded batches: first its parked
// steps, then its rows. Only the last batch marks the actor as deleted, so an interrupted request can be repeated.
type deletion struct {
	ask   *nodepb.Ask
	from  []byte // the kind and suffix at which to go on
	batch uint64 // the last batch with changes of the actor's rows
	busy  bool   // a worker reads rows
}

// continueDeletion deletes the next page, once the previous one is durable.
func (q *quarantine) continueDeletion(r *faultRecord, d *deletion) {
	s := q.shard
	if d.busy || d.batch > s.batches.settled || s.relay.outbox.Full() || !s.actors.deactivate(r.id) {
		return
	}
	if d.ask.ShutsOut() && !s.cfg.KnowsSessions(s.cfg.Shard) {
		return // a session of an earlier term could send after the answer
	}

	if parked := r.owed.steps(); parked > 0 {
		q.unpark(r, min(parked, limits.DeletedPage))
		if r.owed.steps() > 0 {
			return
		}
	}

	var page []actor.Row
	var out actor.Output
	d.busy = true
	q.runAside(r, func(ctx actor.Context, rows *actorrows.Rows) (err error) {
		if page, err = rows.Page(d.from); len(page) > 0 {
			out = deleteRows(ctx, r, page)
		} else if err == nil {
			out = r.kind.Deletion.Finish(ctx, r.id)
		}
		return out.Err
	}, func() {
		if len(page) == 0 {
			q.finishDeletion(r, d.ask, out)
		} else if q.collect(r, nodepb.Traits{}, out) {
			d.from, d.batch, d.busy = append(keyOf(page[len(page)-1]), 0), r.batch, false
		}
	})
}

func asksDeletion(kind *actor.Kind, ask *nodepb.Ask) bool {
	return kind.Deletion != nil && kind.Deletion.Asked(ask)
}

func deleteRows(ctx actor.Context, r *faultRecord, page []actor.Row) (all actor.Output) {
	for _, row := range page {
		ctx.Scratch = new(actor.Scratch) // the outputs of all rows stay in use
		keep, out := r.kind.Deletion.Row(ctx, r.id, row)
		all.Mutations, all.Effects = append(all.Mutations, out.Mutations...), append(all.Effects, out.Effects...)
		if !keep {
			all.Mutations = append(all.Mutations, &storepb.Mutation{User: r.id, Op: &storepb.Mutation_Row{Row: &storepb.Row{Key: keyOf(row)}}})
		}
	}
	return all
}

// finishDeletion answers the request. What is left of the actor then leaves the quarantine by a trial.
func (q *quarantine) finishDeletion(r *faultRecord, ask *nodepb.Ask, out actor.Output) {
	done := &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}
	var answer actor.Effect = actor.ToConn{Msg: done}
	if ask.Unlinks() {
		answer = actor.AnswerOnceRelayed{Answer: done} // the user's groups must know first
	}
	out.Lazy, out.Effects = false, append(out.Effects, answer)
	if q.collect(r, ask.Traits(), out) {
		q.shard.log.Warn("deleting a quarantined actor, with the steps that were queued for it", "actor", r.id, "kind", r.kind.Name)
		r.wasDeleted, r.empty, r.backoff = true, true, 0
		q.beginTrial(r)
	}
}

// deactivate ends the activation that a trial has left, once it has no work under way. It reports whether the actor is inactive.
func (t *actorTable) deactivate(id string) bool {
	a := t.find(id)
	if a != nil && a.state == running && a.batch <= t.shard.batches.settled {
		a.stop()
		t.vacate(a, nil, 0)
		return true
	}
	return a == nil
}

func keyOf(row actor.Row) []byte { return slices.Concat([]byte{row.Kind}, row.Suffix) }
