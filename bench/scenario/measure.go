package scenario

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// PhaseSpec describes one phase to measure.
type PhaseSpec struct {
	Name string
	// Drive of all workers together; From and To are set by Group.
	Drive load.Drive
	Group int
	// Part of each worker's flows, by number; all of them if empty.
	Part   load.Span
	Warm   time.Duration
	During time.Duration
	// Checkpoints is how many the node must make during the phase, which is extended for that, up
	// to Most.
	Checkpoints int
	Most        time.Duration
	// Warmed, if set, extends the warm-up until it returns.
	Warmed func(ctx context.Context) error
	// Begin, if set, runs at the start of the measured part. The phase then continues until Until,
	// polled each second, returns true, up to Most.
	Begin func(ctx context.Context) error
	Until func(ctx context.Context) (bool, error)
	// Halted, if set, runs when sending has stopped, before the wait for open messages.
	Halted func(ctx context.Context) error
	// Settle is how long open messages may take after sending has stopped.
	Settle time.Duration
	// Overload means that the drive offers more than the node can handle.
	Overload bool
}

// sample holds the counters of node, workers and machine at one moment.
type sample struct {
	at      time.Time
	load    load.Status
	process machine.Process
	system  machine.System
	metrics target.Metrics
	series  []report.Second
	pause   float64 // longest so far
}

func (w *World) sample(ctx context.Context) (s sample, err error) {
	if !w.env.unobserved {
		if s, err = w.env.look(ctx); err != nil {
			return s, err
		}
	}
	s.load, err = w.fleet.Status(ctx)
	s.at = time.Now()
	return s, err
}

// Measure runs a phase: warm up, measure, stop sending, and wait for open messages. Latencies cover
// every message scheduled in the measured part, however late its answer.
func (w *World) Measure(ctx context.Context, s PhaseSpec) (report.Phase, error) {
	was, err := w.fleet.Status(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	if err := w.driveAll(ctx, s); err != nil {
		return report.Phase{}, err
	}
	if _, err := w.watch(ctx, s.Name+", warm-up", s.Warm, nil); err != nil {
		return report.Phase{}, err
	}
	if s.Warmed != nil {
		if err := s.Warmed(ctx); err != nil {
			return report.Phase{}, err
		}
	}
	if _, err := w.fleet.All(ctx, load.Order{Mark: true}); err != nil {
		return report.Phase{}, err
	}
	before, err := w.sample(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	if s.Begin != nil {
		if err := s.Begin(ctx); err != nil {
			return report.Phase{}, err
		}
	}
	seen, err := w.watch(ctx, s.Name, s.During, func(m target.Metrics) (bool, error) {
		if time.Since(before.at) >= s.Most {
			return true, nil
		}
		if s.Until != nil {
			if done, err := s.Until(ctx); !done || err != nil {
				return false, err
			}
		}
		return m[metricCheckpoints]-before.metrics[metricCheckpoints] >= float64(s.Checkpoints*(1+len(w.env.Node.Others))), nil
	})
	if err != nil {
		return report.Phase{}, err
	}
	after, err := w.sample(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	if _, err := w.fleet.All(ctx, load.Order{Halt: true}); err != nil {
		return report.Phase{}, err
	}
	p := phase(before, after, seen)
	p.Name, p.Offered, p.Overload = s.Name, s.Drive.Rate, s.Overload
	halted := time.Now()
	if s.Halted != nil {
		if err := s.Halted(ctx); err != nil {
			return p, err
		}
	}
	if err := w.settle(ctx, s.Name, was.Open, s.Settle); err != nil {
		return p, err
	}
	p.SettleSeconds = time.Since(halted).Seconds()
	replies, err := w.fleet.All(ctx, load.Order{Report: true})
	if err != nil {
		return p, err
	}
	latencies(&p, load.Merge(replies))
	w.env.Printf("%s: %s/s, server %s and client %s CPU s per million", s.Name, report.Number(p.Rate), report.Number(p.ServerCPUPerMillion), report.Number(p.ClientCPUPerMillion))
	return p, nil
}

// driveAll gives every worker its share.
func (w *World) driveAll(ctx context.Context, s PhaseSpec) error {
	flows := 0
	for i := range w.fleet {
		f := w.flows[i][s.Group]
		flows += f.To - f.From
	}
	if flows == 0 {
		return fmt.Errorf("scenario: %s: no senders", s.Name)
	}
	_, err := w.fleet.Each(ctx, func(i int) load.Order {
		d, f := s.Drive, w.flows[i][s.Group]
		d.From, d.To = f.From, f.To
		if s.Part != (load.Span{}) {
			d.From, d.To = min(f.From+s.Part.From, f.To), min(f.From+s.Part.To, f.To)
		}
		d.Rate *= float64(f.To-f.From) / float64(flows)
		return load.Order{Drive: &d}
	})
	return err
}

// Names of the node's metrics.
const (
	metricCheckpoints = "rookery_shard_checkpoints_total"
	metricActivations = "rookery_host_activations_total"
	metricEntries     = "rookery_host_batch_mutations_count"
	metricMutations   = "rookery_host_batch_mutations_sum"
	metricOverlay     = "rookery_store_overlay_bytes"
	metricSyncs       = "rookery_raftlog_sync_seconds_count"
	metricSyncTime    = "rookery_raftlog_sync_seconds_sum"
	metricFileSyncs   = "rookery_store_files_synced_total"
	metricLogBytes    = "rookery_raftlog_appended_bytes_total"
	metricPauseMax    = `go_gc_duration_seconds{quantile="1"}`
	metricPauseSum    = "go_gc_duration_seconds_sum"
	metricPauses      = "go_gc_duration_seconds_count"
)

// watch prints a line each second and records the series. It returns once the time is over and
// enough, polled each second, returns true.
func (w *World) watch(ctx context.Context, name string, during time.Duration, enough func(target.Metrics) (bool, error)) (seen sample, err error) {
	begin := time.Now()
	last, err := w.sample(ctx)
	if err != nil {
		return seen, err
	}
	for {
		done := enough == nil
		if !done {
			if done, err = enough(last.metrics); err != nil {
				return seen, err
			}
		}
		left := during - time.Since(begin)
		if left <= 0 && done {
			return seen, nil
		}
		if left <= 0 || left > time.Second {
			left = time.Second
		}
		select {
		case <-ctx.Done():
			return seen, ctx.Err()
		case <-time.After(left):
		}
		now, err := w.sample(ctx)
		if err != nil {
			return seen, err
		}
		// The node's quantile covers its last 256 collections, so polling each second misses none.
		seen.pause = max(seen.pause, now.metrics[metricPauseMax])
		seen.process.Anonymous = max(seen.process.Anonymous, now.process.Anonymous)
		second := between(last, now)
		second.At = time.Since(begin).Seconds()
		seen.series = append(seen.series, second)
		last = now
		w.env.Printf("  %-20s %3.0f s  %8s/s  server %.2f, client %.2f cores  %d open", name, second.At, report.Number(second.Rate), second.ServerCores, second.ClientCores, now.load.Open)
	}
}

// between two samples of a series.
func between(a, b sample) report.Second {
	took := b.at.Sub(a.at).Seconds()
	return report.Second{
		Rate:        float64(b.load.Tally.Accepted-a.load.Tally.Accepted) / took,
		Deliveries:  float64(b.load.Tally.Delivered-a.load.Tally.Delivered) / took,
		ServerCores: (b.process.CPU - a.process.CPU).Seconds() / took,
		ClientCores: (b.load.CPU - a.load.CPU).Seconds() / took,
		Resident:    b.process.Resident,
	}
}

// phase is what lies between two samples.
func phase(a, b sample, seen sample) report.Phase {
	took := b.at.Sub(a.at).Seconds()
	diff := func(name string) float64 { return b.metrics[name] - a.metrics[name] }
	server, client := (b.process.CPU - a.process.CPU).Seconds(), (b.load.CPU - a.load.CPU).Seconds()
	written := b.process.BytesWritten - a.process.BytesWritten
	p := report.Phase{
		Seconds: took, Messages: b.load.Tally.Accepted - a.load.Tally.Accepted,
		ServerCores: server / took, ClientCores: client / took,
		StealCores: (b.system.Steal - a.system.Steal).Seconds() / took,
		OtherCores: max(0, ((b.system.Busy-a.system.Busy).Seconds()-server-client)/took),
		ClientBusy: 1 - (b.load.Idle-a.load.Idle).Seconds()/(b.load.Run-a.load.Run).Seconds(),

		ResidentBytes: b.process.Resident, MaxAnonymousBytes: seen.process.Anonymous, BytesWritten: written, LogBytes: diff(metricLogBytes),
		Syncs: diff(metricSyncs) + diff(metricFileSyncs), Checkpoints: diff(metricCheckpoints), Activations: diff(metricActivations),
		Entries: diff(metricEntries), Mutations: diff(metricMutations), Woke: b.load.Woke - a.load.Woke,
		Collections: diff(metricPauses), PauseMs: 1000 * diff(metricPauseSum), MaxPauseMs: 1000 * seen.pause,

		Refused: b.load.Errors - a.load.Errors, Shed: b.load.Shed - a.load.Shed, Series: seen.series,
	}
	p.DeliveriesPerSecond = float64(b.load.Tally.Delivered-a.load.Tally.Delivered) / took
	p.Rate = float64(p.Messages) / took
	if n := diff(metricSyncs); n > 0 {
		p.SyncMeanMs = 1000 * diff(metricSyncTime) / n
	}
	perMessage(&p, a, b)
	return p
}

// perMessage sets the figures that are of each message.
func perMessage(p *report.Phase, a, b sample) {
	if p.Messages == 0 {
		return
	}
	millions := float64(p.Messages) / 1e6
	p.ServerCPUPerMillion = (b.process.CPU - a.process.CPU).Seconds() / millions
	p.ClientCPUPerMillion = (b.load.CPU - a.load.CPU).Seconds() / millions
	p.BytesWrittenPerMessage = float64(p.BytesWritten) / float64(p.Messages)
}

// latencies puts a report's histograms into a phase.
func latencies(p *report.Phase, r load.Report) {
	p.SentMs, p.DeliverMs, p.ReceiptMs = r.Sent.Quantiles(), r.Delivered.Quantiles(), r.Receipted.Quantiles()
	p.Delivered, p.LastMemberMs = r.Delivered, r.Last.Quantiles()
	p.PingMs, p.LateMs = r.Ping.Quantiles(), r.Late.Quantiles()
	if p.Offered == 0 { // a closed loop has no schedule but that of the pings
		p.LateMs = r.PingLate.Quantiles()
	}
	if p.Refused > 0 {
		p.AttemptMs = r.Attempt.Quantiles()
	}
	if len(r.Codes) > 0 {
		p.Codes = r.Codes
	}
	p.Curves = map[string][]latency.Point{}
	for name, h := range map[string]*latency.Histogram{"sent": r.Sent, "deliver": r.Delivered, "receipt": r.Receipted, "ping": r.Ping} {
		if c := h.Curve(); c != nil {
			p.Curves[name] = c
		}
	}
}

// settle waits until no more messages are open than before. A timeout is not an error here; the
// ledger reports what is missing.
func (w *World) settle(ctx context.Context, name string, before int, timeout time.Duration) error {
	if timeout == 0 {
		timeout = 30 * time.Second
	}
	_, err := w.wait(ctx, name+", settling", timeout, func(s load.Status) bool {
		// Give up after a long silence.
		return s.Open <= before || s.LastEvent > 0 && s.Live == 0 && s.Now-s.LastEvent > int64(5*time.Second)
	})
	if err != nil && ctx.Err() == nil {
		w.env.Printf("  %v", err)
		return nil
	}
	return err
}
