package scenario

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

const (
	metricTransfers = "rookery_media_transfers"
	// slowBatch is how many slow transfers begin together. The node would refuse some of a thousand.
	slowBatch = 50
)

// Media compares downloads and uploads with the plainest way to move the same bytes, and measures
// what transfers cost in memory and in the latency of messages.
//
// Files have 16 MiB, and downloads come from the page cache. bytesPerTransfer is the node's greatest
// resident growth for each transfer at 1 Mbit/s, without the kernel's socket buffers. The node must be on
// the same machine, and its disk needs room for 7 s of writing at full speed.
type Media struct {
	Users, Streams, Transfers int
	Rate                      float64
	Warm, During              time.Duration
}

// Name of the scenario.
func (*Media) Name() string { return "media" }

// Doc of the scenario.
func (*Media) Doc() string {
	return "many slow transfers, then downloads and uploads at full speed against a file server and a plain write, all beside direct messages"
}

// Flags of the scenario.
func (m *Media) Flags(fs *flag.FlagSet) {
	fs.IntVar(&m.Users, "users", 400, "number of users, who send messages in pairs")
	fs.Float64Var(&m.Rate, "rate", 1000, "messages a second, in every phase")
	fs.IntVar(&m.Transfers, "transfers", 1000, "slow transfers at once, half of them uploads")
	fs.IntVar(&m.Streams, "streams", 1, "transfers at once in the phases at full speed")
	fs.DurationVar(&m.Warm, "warm", 500*time.Millisecond, "warm-up before each phase; its messages are not counted")
	fs.DurationVar(&m.During, "during", 3*time.Second, "duration of each phase; two of them fill the disk at its full speed")
}

// Validate reports every invalid parameter.
func (m *Media) Validate() error {
	var f faults
	f.even("users", m.Users)
	f.even("transfers", m.Transfers)
	f.rate(m.Rate)
	f.check(m.Streams >= 1 && m.Streams <= 256, "streams: %d must be between 1 and 256", m.Streams)
	f.check(m.During > 0 && m.Warm >= 0 && m.Warm+m.During <= time.Minute, "during (%v) must be positive, warm (%v) must not be negative, and their sum is at most 1m", m.During, m.Warm)
	return f.err()
}

// Run measures once.
func (m *Media) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(m.Name())
	files, err := newMediaFiles(ctx, env, m.Transfers)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, files.close(ctx)) }()
	w, err := env.Build(ctx, Sockets, Cohort{Users: m.Users, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	if _, err := m.messages(ctx, w, r, "no transfers"); err != nil {
		return nil, err
	}
	// Memory comes first, while the node has no freed heap from other transfers to reuse.
	slowest, err := m.slow(ctx, w, r, files)
	if err != nil {
		return nil, err
	}
	for _, phase := range []struct {
		name     string
		rate     *float64
		transfer func(context.Context) error
		ofNode   bool
	}{
		{"file server", &r.Download.Baseline, files.downloadPlain, false},
		{"download", &r.Download.Rate, files.download, true},
		{"plain write", &r.Upload.Baseline, files.writePlain, false},
		{"upload", &r.Upload.Rate, files.upload, true},
	} {
		var transfers sync.WaitGroup
		var failed error
		transfers.Go(func() { *phase.rate, failed = m.throughput(ctx, phase.transfer) })
		p, err := m.messages(ctx, w, r, phase.name)
		transfers.Wait()
		if err = errors.Join(err, failed); err != nil {
			return nil, fmt.Errorf("%s: %w", phase.name, err)
		}
		if phase.ofNode && medianDelivery(p) > medianDelivery(slowest) {
			slowest = p
		}
	}
	r.Download.Share, r.Upload.Share = r.Download.Rate/r.Download.Baseline, r.Upload.Rate/r.Upload.Baseline
	r.SentMs, r.DeliverMs = slowest.SentMs, slowest.DeliverMs
	return r, w.Finish(ctx, r)
}

func medianDelivery(p report.Phase) float64 {
	if p.DeliverMs == nil {
		return 0
	}
	return p.DeliverMs.P50
}

// messages measures one phase of direct messages.
func (m *Media) messages(ctx context.Context, w *World, r *report.Result, name string) (report.Phase, error) {
	p, err := w.Measure(ctx, PhaseSpec{Name: name, Drive: load.Drive{Rate: m.Rate}, Warm: m.Warm, During: m.During})
	r.Phases = append(r.Phases, p)
	return p, err
}

// throughput repeats a transfer in every stream for the length of a phase, and returns MB/s.
func (m *Media) throughput(ctx context.Context, transfer func(context.Context) error) (float64, error) {
	var streams sync.WaitGroup
	var done atomic.Int64
	errs, began := make([]error, m.Streams), time.Now()
	for i := range errs {
		streams.Go(func() {
			for more := true; more; more = errs[i] == nil && ctx.Err() == nil && time.Since(began) < m.Warm+m.During {
				errs[i] = transfer(ctx)
				done.Add(1)
			}
		})
	}
	streams.Wait()
	return float64(done.Load()) * mediaBytes / 1e6 / time.Since(began).Seconds(), errors.Join(errs...)
}

// slow measures the node's memory, and messages, while it has all the slow transfers in progress.
func (m *Media) slow(ctx context.Context, w *World, r *report.Result, files *mediaFiles) (p report.Phase, err error) {
	before, err := w.env.look(ctx)
	if err != nil {
		return p, err
	}
	var transfers sync.WaitGroup
	defer transfers.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	for i := 1; i <= m.Transfers && err == nil; i++ {
		transfer := []func(context.Context) error{files.downloadSlowly, files.uploadSlowly}[i%2]
		transfers.Go(func() { stop(errors.Join(errors.New("a slow transfer ended early"), transfer(ctx))) })
		if i%slowBatch == 0 || i == m.Transfers {
			err = awaitTransfers(ctx, w.env, i)
		}
	}
	if err == nil {
		p, err = m.messages(ctx, w, r, fmt.Sprintf("%d slow", m.Transfers))
	}
	if err == nil {
		err = awaitTransfers(ctx, w.env, m.Transfers) // a download may have ended in the socket's buffer
	}
	if err != nil {
		return p, cmp.Or(context.Cause(ctx), err)
	}
	peak := p.ResidentBytes
	for _, second := range p.Series {
		peak = max(peak, second.Resident)
	}
	if before.unknown == "" && p.ServerUnknown == "" {
		r.BytesPerTransfer = growth(r, "bytesPerTransfer", float64(peak-before.process.Resident)) / float64(m.Transfers)
	}
	return p, nil
}

// awaitTransfers waits until the node reports so many transfers in progress.
func awaitTransfers(ctx context.Context, env *Env, want int) error {
	for began := time.Now(); ; {
		metrics, err := env.Node.Metrics(ctx)
		if err != nil || metrics[metricTransfers] >= float64(want) {
			return err
		}
		if time.Since(began) > stuck {
			return fmt.Errorf("scenario: the node has %.0f transfers in progress, not %d", metrics[metricTransfers], want)
		}
		if err := pass(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}
