package scenario

import (
	"context"
	"errors"
	"flag"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// Mixed models a messenger's traffic: users send, read, type, watch presence and reconnect.
type Mixed struct {
	Users  int
	Rate   float64
	Mix    load.Mix
	Warm   time.Duration
	During time.Duration
	// Checkpoints that it spans at least.
	Checkpoints int
}

// Name of the scenario.
func (*Mixed) Name() string { return "mixed" }

// Doc of the scenario.
func (*Mixed) Doc() string {
	return "a messenger's mix of sends, receipts, reads, typing, presence and reconnects"
}

// Flags of the scenario.
func (m *Mixed) Flags(fs *flag.FlagSet) {
	fs.IntVar(&m.Users, "users", 4000, "number of users, who send in pairs")
	fs.Float64Var(&m.Rate, "rate", 4000, "total actions per second (open loop)")
	fs.DurationVar(&m.Warm, "warm", 3*time.Second, "warm-up, not counted")
	fs.DurationVar(&m.During, "during", 40*time.Second, "duration of the measurement")
	fs.IntVar(&m.Checkpoints, "checkpoints", 3, "minimum checkpoints in the phase; extends it by up to 20 s")
	fs.Float64Var(&m.Mix.Send, "send", 40, "share of actions that send")
	fs.Float64Var(&m.Mix.Read, "read", 25, "share of actions that mark messages as read")
	fs.Float64Var(&m.Mix.Typing, "typing", 20, "share of actions that begin to type")
	fs.Float64Var(&m.Mix.Watch, "watch", 10, "share of actions that ask for the peer's presence")
	fs.Float64Var(&m.Mix.Restart, "restart", 5, "share of actions that reconnect")
}

// Validate reports every invalid parameter.
func (m *Mixed) Validate() error {
	var f faults
	f.even("users", m.Users)
	f.rate(m.Rate)
	f.durations(m.During, m.Warm)
	f.check(m.Mix.Send > 0, "send: %g must be greater than 0", m.Mix.Send)
	f.check(m.Mix.Read >= 0 && m.Mix.Typing >= 0 && m.Mix.Watch >= 0 && m.Mix.Restart >= 0, "shares of actions must not be negative")
	return f.err()
}

// Run measures once.
func (m *Mixed) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(m.Name())
	w, err := env.Build(ctx, Sockets, Cohort{Users: m.Users, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	p, err := w.Measure(ctx, PhaseSpec{
		Name: "mixed", Drive: load.Drive{Rate: m.Rate, Mix: m.Mix}, Warm: m.Warm, During: m.During,
		Checkpoints: m.Checkpoints, Most: m.During + 20*time.Second,
	})
	if err != nil {
		return nil, err
	}
	r.Phases = append(r.Phases, p)
	r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = p.Rate, p.ServerCPUPerMillion, p.ClientCPUPerMillion
	r.DeliveriesPerSecond, r.BytesWrittenPerMessage = p.DeliveriesPerSecond, p.BytesWrittenPerMessage
	publishLatencies(r, p)
	worst(r)
	return r, w.Finish(ctx, r)
}
