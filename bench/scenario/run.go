package scenario

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// salvageWithin bounds the reading of figures after a run has been disturbed.
const salvageWithin = 3 * time.Second

// ErrInterrupted stands for whatever has failed because of Ctrl-C or SIGTERM.
var ErrInterrupted = errors.New("the run was interrupted by a signal")

// deathKnownWithin is how much later than its clients the bench may learn that a node has died.
const deathKnownWithin = time.Second / 4

// Cause returns what has ended ctx, if a step of a run has failed because of that, and otherwise the step's error.
func Cause(ctx context.Context, err error) error {
	if err == nil || pass(ctx, deathKnownWithin) == nil {
		return err
	}
	if cause := context.Cause(ctx); errors.Is(cause, target.ErrEnded) || errors.Is(cause, ErrOtherSideEnded) {
		return cause
	}
	return ErrInterrupted
}

// Run runs a scenario once, and records its timeline. If the scenario ends early, Run returns the
// error together with what was measured until then, which is nil if that is nothing.
func (e Env) Run(ctx context.Context, s Scenario) (*report.Result, error) {
	e.Out = &lockedWriter{w: e.Out}
	e.result, e.timeline = nil, startTimeline(e.Out, e.Lines)
	if e.Part != nil && e.Part.Index > 1 {
		e.unobserved = readByFirstPart
	}
	var r *report.Result
	err := e.Side.meet(ctx) // setting up can take minutes, which are wasted if the other node does not start
	if err == nil {
		r, err = s.Run(ctx, &e)
	}
	seconds := e.timeline.stop()

	if err = Cause(ctx, err); err != nil {
		if r = e.result; r == nil || len(r.Phases)+len(seconds) == 0 && ctx.Err() == nil {
			return nil, err
		}
		e.endEarly(r, err)
	}
	r.Timeline, r.Stops, r.Background, r.SetupMessages = seconds, e.timeline.stops, e.timeline.background, e.timeline.setup
	r.FindBottleneck()
	r.DropUndefined()
	return r, err
}

// newResult starts the result of a scenario, which Run returns also after an error.
func (e *Env) newResult(scenario string) *report.Result {
	e.result = report.New(scenario)
	e.result.Part = e.Part
	return e.result
}

// endEarly completes a result without an audit: a message that is under way is not missing.
func (e *Env) endEarly(r *report.Result, why error) {
	r.Incomplete, r.Valid = why.Error(), false
	r.Machine, r.Seconds = e.Machine, time.Since(r.Started).Seconds()
	r.Account(r.Tally.Plus(e.unaudited.Tally))
	describeClients(r, e.unaudited)
	if n := e.unaudited.Open; n > 0 {
		r.Note("%d messages were still in flight and were not checked; the latencies include the time that they had waited so far", n)
	}
	for i := range r.Phases {
		judge(r, &r.Phases[i])
		if r.Phases[i].DeliverMs != nil {
			publishLatencies(r, r.Phases[i])
		}
	}
}

// lockedWriter lets the scenario and its timeline both print.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
