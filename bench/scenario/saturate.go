package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// Saturate offers more than the node can do.
type Saturate struct {
	Users   int
	Warm    time.Duration
	During  time.Duration
	Maximum float64
	Times   float64
	Backlog int
}

// Name of the scenario.
func (*Saturate) Name() string { return "saturate" }

// Doc of the scenario.
func (*Saturate) Doc() string {
	return "several times the maximum is offered: what is accepted, how late, and whether it recovers"
}

// Flags of the scenario.
func (s *Saturate) Flags(fs *flag.FlagSet) {
	fs.IntVar(&s.Users, "users", 2000, "number of users, who send in pairs")
	fs.DurationVar(&s.Warm, "warm", 2*time.Second, "warm-up before each phase, not counted")
	fs.DurationVar(&s.During, "during", 12*time.Second, "duration of each phase")
	fs.Float64Var(&s.Maximum, "maximum", 0, "maximum rate in messages per second; 0 measures it with a closed loop of 8, or with the overload if that is faster")
	fs.Float64Var(&s.Times, "times", 3, "how many times the maximum is offered")
	fs.IntVar(&s.Backlog, "backlog", 0, "unanswered messages at which a sender drops new ones; 0 uses the node's in-flight limit")
}

// The shares of the maximum before and after the overload.
const (
	shareBefore = 0.9
	shareAfter  = 0.5
)

// beyondMaximum is the factor by which the overload must beat the maximum to replace it.
const beyondMaximum = 1.05

// Validate reports every invalid parameter.
func (s *Saturate) Validate() error {
	var f faults
	f.even("users", s.Users)
	f.durations(s.During, s.Warm)
	f.check(s.Maximum >= 0, "maximum: %g must not be negative", s.Maximum)
	f.check(s.Times > 1, "times: %g must be greater than 1", s.Times)
	f.check(s.Backlog >= 0, "backlog: %d must not be negative", s.Backlog)
	return f.err()
}

// Run measures once.
func (s *Saturate) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(s.Name())
	w, err := env.Build(ctx, Sockets, Cohort{Users: s.Users, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	maximum, err := s.maximum(ctx, w, r)
	if err != nil {
		return nil, err
	}
	before, over, err := s.overload(ctx, w, r, maximum)
	if err == nil && s.Maximum == 0 && over.Rate > beyondMaximum*maximum {
		r.Note("overloaded, the node did %.0f a second, more than the %.0f of the closed loop: both phases were repeated with that maximum", over.Rate, maximum)
		maximum = over.Rate
		before, over, err = s.overload(ctx, w, r, maximum)
	}
	if err != nil {
		return nil, err
	}
	after, err := s.phase(ctx, w, r, PhaseSpec{Name: "after, 50 %", Drive: load.Drive{Rate: shareAfter * maximum}})
	if err != nil {
		return nil, err
	}
	r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = over.Rate, over.ServerCPUPerMillion, over.ClientCPUPerMillion
	publishLatencies(r, over)
	r.Maximum, r.AcceptedShare, r.RecoverSeconds = maximum, over.Rate/maximum, over.SettleSeconds
	if o, b := over.Accepted(), before.Accepted(); o != nil && b != nil && b.P99 > 0 {
		r.AcceptedP99Ms, r.P99At90Ms, r.P99Ratio = o.P99, b.P99, o.P99/b.P99
	}
	if r.AcceptedShare > beyondMaximum {
		r.Invalidate("more than the maximum was accepted: the measured maximum was too low (a busy machine, or too few users); pass --maximum or run again")
	}
	if before.Rate < offeredBound*before.Offered {
		r.Note("90 %% of the maximum was an overload already, %.0f of %.0f a second were done: p99Ratio flatters the node", before.Rate, before.Offered)
	}
	if after.Rate < offeredBound*shareAfter*maximum {
		r.Note("after the overload the node did not sustain half of the maximum: %.0f of %.0f a second", after.Rate, shareAfter*maximum)
	}
	worst(r)
	return r, w.Finish(ctx, r)
}

// maximum measures a closed loop of 8. A window of 64 is faster, but only through batching that no
// open loop has; 90 % of that rate would already be an overload.
func (s *Saturate) maximum(ctx context.Context, w *World, r *report.Result) (float64, error) {
	if s.Maximum > 0 {
		return s.Maximum, nil
	}
	p, err := s.phase(ctx, w, r, PhaseSpec{Name: "maximum", Drive: load.Drive{Window: 8}})
	return p.Rate, err
}

// overload offers a little less than the maximum, and then several times as much.
func (s *Saturate) overload(ctx context.Context, w *World, r *report.Result, maximum float64) (before, over report.Phase, err error) {
	if before, err = s.phase(ctx, w, r, PhaseSpec{Name: "90 %", Drive: load.Drive{Rate: shareBefore * maximum}}); err != nil {
		return before, over, err
	}
	over, err = s.phase(ctx, w, r, PhaseSpec{
		Name: fmt.Sprintf("%g times", s.Times), Overload: true, Settle: time.Minute,
		Drive: load.Drive{Rate: s.Times * maximum, Shed: true, Backlog: s.Backlog},
	})
	return before, over, err
}

func (s *Saturate) phase(ctx context.Context, w *World, r *report.Result, st PhaseSpec) (report.Phase, error) {
	st.Warm, st.During = s.Warm, s.During
	p, err := w.Measure(ctx, st)
	if err == nil {
		r.Phases = append(r.Phases, p)
	}
	return p, err
}
