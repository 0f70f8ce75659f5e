package scenario

import (
	"context"
	"errors"
	"flag"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/report"
)

// Offline stores messages for offline users and then connects them all at once.
type Offline struct {
	Users    int
	Messages int
	Window   int
	Kill     bool
	Rest     time.Duration
}

// Name of the scenario.
func (*Offline) Name() string { return "offline" }

// Doc of the scenario.
func (*Offline) Doc() string {
	return "queue messages for offline users, then deliver them; --kill kills the node in between"
}

// Flags of the scenario.
func (o *Offline) Flags(fs *flag.FlagSet) {
	fs.IntVar(&o.Users, "users", 2000, "offline recipients, each with one sender")
	fs.IntVar(&o.Messages, "messages", 100, "messages per recipient")
	fs.IntVar(&o.Window, "window", 16, "sends in flight per sender")
	fs.DurationVar(&o.Rest, "rest", 0, "how long the messages stay queued before the recipients connect")
	fs.BoolVar(&o.Kill, "kill", false, "with --self: kill the node with SIGKILL after all messages are queued, and restart it")
}

// Validate reports every invalid parameter.
func (o *Offline) Validate() error {
	var f faults
	f.check(o.Users >= 1, "users: %d must be greater than 0", o.Users)
	f.check(o.Messages >= 1 && o.Messages <= 5000, "messages: %d must be between 1 and 5000 (the mailbox quota per sender)", o.Messages)
	f.check(o.Window >= 1, "window: %d must be greater than 0", o.Window)
	f.check(o.Rest >= 0, "rest: %v must not be negative", o.Rest)
	return f.err()
}

// Run measures once.
func (o *Offline) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	if o.Kill && !env.Node.Own() {
		return nil, errors.New("kill: only a node that the bench has started may be killed: use --self")
	}
	r := env.newResult(o.Name())
	w, err := env.Build(ctx, Sockets, Cohort{Users: 2 * o.Users, Devices: 1, Pattern: OneWay})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Senders); err != nil {
		return nil, err
	}
	stored, err := w.store(ctx, 0, o.Users*o.Messages, load.Drive{Window: o.Window, Limit: o.Messages})
	if err != nil {
		return nil, err
	}
	r.Phases = append(r.Phases, stored)
	r.StoreRate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = stored.Rate, stored.ServerCPUPerMillion, stored.ClientCPUPerMillion
	r.SentMs, r.BytesWrittenPerMessage = stored.SentMs, stored.BytesWrittenPerMessage
	if o.Kill {
		if r.RecoverSeconds, err = w.crash(ctx); err != nil {
			return nil, err
		}
		if _, err := w.Connect(ctx, 0, Senders); err != nil { // or their backoff would count in the drain
			return nil, err
		}
	}
	if err := pass(ctx, o.Rest); err != nil {
		return nil, err
	}
	if err := w.measureDrain(ctx, r, 0, o.Users*o.Messages); err != nil {
		return nil, err
	}
	worst(r)
	return r, w.Finish(ctx, r)
}

// backlogTimeout allows for millions of messages on a slow machine. A task that is stuck ends sooner.
const backlogTimeout = time.Hour

// store sends until every message has an answer.
func (w *World) store(ctx context.Context, group, messages int, d load.Drive) (report.Phase, error) {
	st, err := w.fleet.Status(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	begun := st.Tally.Accepted + st.Tally.Refused
	p, err := w.Do(ctx, Task{
		Name: "store", Start: w.drive(group, d), Of: Accepted, Timeout: backlogTimeout,
		Done: func(s load.Status) bool { return s.Tally.Accepted+s.Tally.Refused >= begun+uint64(messages) },
		Took: func(s load.Status) (int64, int64) { return s.Driven, s.LastAnswered },
	})
	return p, errors.Join(err, w.halt(ctx))
}

// measureDrain drains the stored messages, waits for their receipts, and adds the figures to r.
func (w *World) measureDrain(ctx context.Context, r *report.Result, group, messages int) error {
	waiting, err := w.env.look(ctx)
	if err != nil {
		return err
	}
	drained, err := w.drain(ctx, group, messages)
	if err != nil {
		return err
	}
	r.Phases, r.DrainRate = append(r.Phases, drained), drained.Rate
	if drained.ServerUnknown == "" {
		r.WaitingAnonymousBytes = float64(waiting.process.Anonymous)
	}
	for _, p := range r.Phases {
		r.MaxAnonymousBytes = max(r.MaxAnonymousBytes, float64(p.MaxAnonymousBytes))
	}
	if err := w.settle(ctx, "drained", 0, time.Minute); err != nil {
		return err
	}
	// The last acks arrive after the phase has ended, and deleting their entries can stall too.
	replies, err := w.fleet.All(ctx, load.Order{Report: true})
	if err != nil {
		return err
	}
	for _, pings := range []*latency.Quantiles{drained.PingMs, load.Merge(replies).Ping.Quantiles()} {
		if pings != nil {
			r.DrainStallMs = max(r.DrainStallMs, pings.Max)
		}
	}
	r.MaxStallMs = max(r.MaxStallMs, r.DrainStallMs)
	return nil
}

// drain connects the recipients; it is over when all that was stored has been
// delivered and every connection is drained, or when nothing more comes.
func (w *World) drain(ctx context.Context, group, messages int) (report.Phase, error) {
	st, err := w.fleet.Status(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	begun := st.Tally.Delivered
	return w.Do(ctx, Task{
		Name: "drain", Of: Delivered, Timeout: backlogTimeout,
		Start: func(ctx context.Context) error { return w.begin(ctx, group, Recipients) },
		Done: func(s load.Status) bool {
			if s.Live < s.Wanted {
				return false
			}
			return s.Tally.Delivered >= begun+uint64(messages) || s.Now-max(s.LastDelivered, s.LastDrained) > int64(5*time.Second)
		},
		Took: func(s load.Status) (int64, int64) { return s.FirstDial, max(s.LastDelivered, s.LastDrained) },
	})
}

// crash kills the node, starts it again, and returns the time from the start of
// the process to ready.
func (w *World) crash(ctx context.Context) (float64, error) {
	w.env.timeline.markStop(w.env.Node)
	if err := w.env.Node.Kill(); err != nil {
		return 0, err
	}
	w.env.Printf("killed")
	began := time.Now()
	if err := w.env.Node.Start(ctx); err != nil {
		return 0, err
	}
	took := time.Since(began).Seconds()
	w.env.Printf("the node was ready %.2f s after its restart", took)
	return took, nil
}
