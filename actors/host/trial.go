package host

import (
	"errors"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// trial is one attempt to end a quarantine. The actor changes its era if it owes that, loads, runs its due tick,
// and takes its parked steps. It gets no other input until all of that has succeeded.
type trial struct {
	stored uint64          // the steps below this number are read from the rows
	late   []*storepb.Step // the later ones; if the trial waited for their rows, a busy actor would never catch up
	batch  uint64          // the trial reads no rows until this batch is settled
	busy   bool            // a read or a page of inputs is under way
}

// addLate takes a step that has just been parked. Beyond limits.ParkedInMemory steps, the trial reads the steps from their rows instead.
func (t *trial) addLate(r *faultRecord, step *storepb.Step) {
	if t.late = append(t.late, step); len(t.late) > limits.ParkedInMemory {
		t.stored, t.late, t.batch = r.owed.next, nil, r.batch
	}
}

// trialInput is an input of a trial: a parked step, or the end of a page of steps if step is nil.
type trialInput struct {
	record *faultRecord
	trial  *trial
	step   *storepb.Step
}

func (trialInput) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// current reports whether the trial is still under way.
func (in trialInput) current() bool { return in.record.phase == in.trial }

func (q *quarantine) beginTrial(r *faultRecord) {
	t := &trial{stored: r.owed.next, batch: r.batch}
	r.phase = t
	q.continueTrial(r, t)
}

// continueTrial begins the next part of the owed work, once the previous one has ended.
func (q *quarantine) continueTrial(r *faultRecord, t *trial) {
	s := q.shard
	a := s.actors.find(r.id)
	if stops := a != nil && a.state == stopping; stops || t.busy || t.batch > s.batches.settled {
		return
	}

	t.busy = true
	switch first, stored := r.owed.first, t.stored; {
	case r.owed.era:
		q.beginEra(r, t)
	case first < stored:
		var steps []*storepb.Step
		q.runAside(r, func(ctx actor.Context, _ *actorrows.Rows) (err error) {
			steps, err = readParked(ctx.Rows.Local(""), r.id, first, stored)
			return err
		}, func() { q.givePage(r, t, steps) })
	default:
		var steps []*storepb.Step
		for size := 0; len(t.late) > 0 && len(steps) < limits.ParkedPage && size < limits.PageBytes; {
			size += t.late[0].SizeVT()
			steps = append(steps, fifo.Shift(&t.late))
		}
		q.givePage(r, t, steps)
	}
}

// givePage gives the actor its next parked steps, of which there may be none.
func (q *quarantine) givePage(r *faultRecord, t *trial, steps []*storepb.Step) {
	for _, step := range append(steps, nil) {
		_ = q.shard.Tell(r.id, trialInput{r, t, step}) // an error means that the term has ended
	}
}

// takesParkedFirst reports whether a due tick must wait for the actor's parked steps.
func (a *activation) takesParkedFirst() bool {
	in, inTrial := a.handling.input.(trialInput)
	return inTrial && a.kind.ParkedBeforeTick && in.record.owed.steps() > 0
}

// stepInTrial is the last stage of a trialInput.
func (a *activation) stepInTrial(in trialInput, now uint64) {
	switch {
	case !in.current():
	case in.step != nil:
		a.step(actor.Relayed{Step: in.step}, now)
	case a.kind.Resumes:
		a.step(actor.Resume{}, now)
	}
}

// passed notes that the actor has taken an input of its trial.
func (q *quarantine) passed(a *activation, in trialInput) {
	switch r := in.record; {
	case !in.current():
	case in.step != nil:
		q.unpark(r, 1)
		a.batch = r.batch
	case r.owed.any():
		in.trial.busy = false // the next tick gives the actor another page
	default:
		q.end(r)
	}
}

// beginEra changes the era of an actor that a restore had to skip.
func (q *quarantine) beginEra(r *faultRecord, t *trial) {
	var out actor.Output
	q.runAside(r, func(ctx actor.Context, _ *actorrows.Rows) (err error) {
		if r.kind.BeginEra == nil {
			return nil
		}
		if out, err = r.kind.BeginEra(ctx, r.id); err != nil {
			return err
		}
		if (&storepb.Batch{Mutations: out.Mutations}).SizeVT() > limits.BatchBytes/2 {
			return errors.New("it is too large for a running node to finish restoring it; take a backup, and restore from that backup")
		}
		return nil
	}, func() {
		if q.collect(r, nodepb.Traits{}, out) {
			owed := r.owed
			owed.era = false
			q.setOwed(r, owed)
			t.batch, t.busy = r.batch, false
		}
	})
}

// runAside runs code of an actor's trial or deletion without an activation, perhaps on a worker. If the code
// succeeds and the actor is still in the same phase, the loop calls then.
func (q *quarantine) runAside(r *faultRecord, code func(actor.Context, *actorrows.Rows) error, then func()) {
	s, phase := q.shard, r.phase
	ctx := s.context(r.id, s.cfg.Now())
	fetch(s, func(own *actorrows.Rows) (outcome, error) {
		rows := s.rowsIn(own.Reader, r.id)
		ctx.Rows, ctx.Scratch = rows, new(actor.Scratch)
		o := s.call(r.id, rows, func() error { return code(ctx, rows) })
		return o, o.storeErr()
	}, func(o outcome) {
		if r.phase == phase && q.survived(r, o) {
			then()
		}
	})
}

// collect adds an output of runAside to the open batch, and reports whether it could be encoded.
func (q *quarantine) collect(r *faultRecord, traits nodepb.Traits, out actor.Output) bool {
	s := q.shard
	o := s.call(r.id, nil, func() error {
		s.batches.collect(&r.author, &stepResult{traits: traits, out: out})
		return nil
	})
	return q.survived(r, o)
}

// survived reports whether a call has succeeded. If the call has failed, it ends the actor's trial or deletion.
func (q *quarantine) survived(r *faultRecord, o outcome) bool {
	f := guard.AsFault(o.err)
	if f == nil {
		return true
	}
	q.begin(q.note(r.id, f), f)
	if d, ok := r.phase.(*deletion); ok {
		r.phase = awaitsTrial{}
		q.shard.log.Error("cannot delete a quarantined actor", "actor", r.id, "cause", f.Cause, "stack", f.Stack)
		q.answer(r, d.ask.Traits(), actor.Refusal(nil, d.ask, internalError()))
	}
	return false
}
