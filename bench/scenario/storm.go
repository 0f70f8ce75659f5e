package scenario

import (
	"context"
	"errors"
	"flag"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// Storm cuts all connections at once and has all of them come back.
type Storm struct{ sessions }

// Name of the scenario.
func (*Storm) Name() string { return "storm" }

// Doc of the scenario.
func (*Storm) Doc() string {
	return "a reconnect storm: closes all connections at once, and measures the time until all clients have caught up"
}

// Flags of the scenario.
func (s *Storm) Flags(fs *flag.FlagSet) {
	fs.IntVar(&s.Sessions, "sessions", 19_000, "connections, one per user")
}

// Validate reports every invalid parameter.
func (s *Storm) Validate() error {
	var f faults
	f.even("sessions", s.Sessions)
	return f.err()
}

// Run measures once.
func (s *Storm) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(s.Name())
	n := s.Sessions
	if err := errors.Join(env.checkSeesAllParts(), env.checkRoom(n+probes, n)); err != nil {
		return nil, err
	}
	w, err := env.Build(ctx, Sockets, Cohort{Users: n, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	// Give every user a used mailbox and acks to store.
	if _, err := w.oneToEach(ctx, 0, n); err != nil {
		return nil, err
	}
	if err := env.awaitTurn(ctx, "storm", 0); err != nil {
		return nil, err
	}
	before, err := w.fleet.Status(ctx)
	if err != nil {
		return nil, err
	}
	back, err := w.Do(ctx, Task{
		Name: "storm",
		Start: func(ctx context.Context) error {
			if err := w.Cut(ctx, 0, Everybody); err != nil {
				return err
			}
			return w.begin(ctx, 0, Everybody)
		},
		Done: func(s load.Status) bool { return s.Live == s.Wanted },
		Took: func(s load.Status) (int64, int64) { return s.FirstDial, s.LastDrained },
	})
	if err != nil {
		return nil, err
	}
	r.Sessions, r.RecoverSeconds = n, back.Seconds
	after, err := w.fleet.Status(ctx)
	if err != nil {
		return nil, err
	}
	if again := after.Retries - before.Retries; again > 0 {
		r.Note("%d connections were retried", again)
	}
	if err := env.awaitAllParts(ctx, s.total()); err != nil {
		return nil, err
	}
	each, err := w.oneToEach(ctx, 0, n)
	if err != nil {
		return nil, err
	}
	r.Phases = append(r.Phases, back, each)
	r.MaxPauseMs = back.MaxPauseMs
	if back.PingMs != nil {
		r.MaxStallMs = back.PingMs.Max
	}
	return r, w.Finish(ctx, r)
}
