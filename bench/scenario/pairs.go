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

// Pairs is two thousand users who talk in pairs.
type Pairs struct {
	Users   int
	Devices int
	Warm    time.Duration
	During  time.Duration
	// Windows selects the closed loops to run: 1, 8 or both.
	Windows string
	// Closes is the event that frees a slot in a window: sent or receipt.
	Closes string
	// Open is the rate of the open loop, or, below or at 1, its share of the
	// maximum of window 1; 0 leaves it out.
	Open        float64
	Checkpoints int
}

// Name of the scenario.
func (*Pairs) Name() string { return "pairs" }

// Doc of the scenario.
func (*Pairs) Doc() string {
	return "pairs of users exchange direct messages and receipts: with 1 or 8 sends in flight (closed loop), and at a fixed rate (open loop)"
}

// Flags of the scenario.
func (p *Pairs) Flags(fs *flag.FlagSet) {
	fs.IntVar(&p.Users, "users", 2000, "number of users, who send in pairs")
	fs.IntVar(&p.Devices, "devices", 1, "devices of each user, all connected")
	fs.DurationVar(&p.Warm, "warm", 3*time.Second, "warm-up before each phase; excluded from the results")
	fs.DurationVar(&p.During, "during", 20*time.Second, "duration of each phase")
	fs.StringVar(&p.Windows, "windows", "both", "closed-loop phases to run, by window size (sends in flight per user): 1, 8, both or none")
	fs.StringVar(&p.Closes, "closes", "sent", "when a send stops counting as in flight: \"sent\" (the server has accepted it) or \"receipt\" (its receipt has arrived)")
	fs.Float64Var(&p.Open, "open", 0.5, "messages per second in the open-loop phase. A value of 1 or less is a fraction of the throughput that was measured with 1 send in flight. 0 skips the phase")
	fs.IntVar(&p.Checkpoints, "checkpoints", 3, "minimum number of checkpoints in the phase with 8 sends in flight; the phase is extended if needed")
}

// Validate reports every invalid parameter.
func (p *Pairs) Validate() error {
	var f faults
	f.even("users", p.Users)
	f.check(p.Devices >= 1 && p.Devices <= 10, "devices: %d must be between 1 and 10", p.Devices)
	f.durations(p.During, p.Warm)
	f.check(p.Windows == "1" || p.Windows == "8" || p.Windows == "both" || p.Windows == "none", "windows: %q is not one of 1, 8, both, none", p.Windows)
	f.check(p.Closes == "" || p.Closes == "sent" || p.Closes == "receipt", "closes: %q is neither sent nor receipt", p.Closes)
	f.check(p.Open >= 0, "open: %g must not be negative", p.Open)
	f.check(p.Open > 1 || p.Open == 0 || p.Windows == "1" || p.Windows == "both", "open: a value up to 1 is a fraction of window 1's rate, and requires --windows 1 or both")
	f.check(p.Open > 0 || p.Windows != "none", "there is nothing to measure")
	return f.err()
}

// Run measures once.
func (p *Pairs) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(p.Name())
	r.Closes = p.Closes
	w, err := env.Build(ctx, Sockets, Cohort{Users: p.Users, Devices: p.Devices, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	if p.Windows == "1" || p.Windows == "both" {
		if r.Window1, err = p.closed(ctx, w, r, 1, 0); err != nil {
			return nil, err
		}
	}
	// Run this right after window 1, whose rate it uses: a shared machine's speed drifts.
	if err := p.open(ctx, w, r); err != nil {
		return nil, err
	}
	if p.Windows == "8" || p.Windows == "both" {
		if r.Window8, err = p.closed(ctx, w, r, 8, p.Checkpoints); err != nil {
			return nil, err
		}
		// The published figures are those of window 8.
		r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = r.Window8.Rate, r.Window8.ServerCPUPerMillion, r.Window8.ClientCPUPerMillion
		r.DeliveriesPerSecond, r.BytesWrittenPerMessage = r.Window8.DeliveriesPerSecond, r.Window8.BytesWrittenPerMessage
	}
	worst(r)
	return r, w.Finish(ctx, r)
}

func (p *Pairs) closed(ctx context.Context, w *World, r *report.Result, window, checkpoints int) (*report.Phase, error) {
	ph, err := w.Measure(ctx, PhaseSpec{
		Name: fmt.Sprintf("window %d", window), Drive: load.Drive{Window: window, UntilReceipt: p.Closes == "receipt"}, Warm: p.Warm, During: p.During,
		Checkpoints: checkpoints, Most: max(p.During, 45*time.Second),
	})
	if err != nil {
		return nil, err
	}
	if ph.Checkpoints < float64(checkpoints) {
		r.Note("%s: only %.0f checkpoints instead of %d, so the reported bytes written per message are too low", ph.Name, ph.Checkpoints, checkpoints)
	}
	r.Phases = append(r.Phases, ph)
	return &ph, nil
}

func (p *Pairs) open(ctx context.Context, w *World, r *report.Result) error {
	rate := p.Open
	if rate == 0 {
		return nil
	}
	if rate <= 1 {
		rate *= r.Window1.Rate
	}
	ph, err := w.Measure(ctx, PhaseSpec{
		Name: fmt.Sprintf("open loop, %s/s", report.Number(rate)), Drive: load.Drive{Rate: rate}, Warm: p.Warm, During: p.During,
	})
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, ph)
	r.OpenLoop = &ph
	publishLatencies(r, ph)
	if p.Windows == "none" || p.Windows == "1" {
		r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = ph.Rate, ph.ServerCPUPerMillion, ph.ClientCPUPerMillion
	}
	return nil
}
