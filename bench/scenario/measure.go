package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// PhaseSpec describes one phase to measure.
type PhaseSpec struct {
	Name string
	// Drive of all workers together; From and To are set by Group.
	Drive load.Drive
	Group int
	Chats string // see report.Phase
	// Deliveries is how many the drive causes in a second, where that is known.
	Deliveries float64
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
	// Unsettled leaves the wait for open messages to a later phase.
	Unsettled bool
	// Overload means that the drive offers more than the node can handle.
	Overload bool
	// Trial means that a search has chosen the rate, which may fail.
	Trial bool
}

// Measure runs a phase: warm up, measure, stop sending, and wait for open messages. Latencies cover
// every message scheduled in the measured part or open at its start, however late its answer.
// A phase that is cut short goes into the result as far as it got.
func (w *World) Measure(ctx context.Context, s PhaseSpec) (p report.Phase, err error) {
	continuesRamp := w.unsettled
	before, warm, err := w.warmUp(ctx, s)
	if err != nil {
		return p, err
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

	// The figures are read even if ctx has ended.
	reading := context.WithoutCancel(ctx)
	after, readErr := w.lastSample(ctx)
	readErr = errors.Join(readErr, w.halt(reading))
	if readErr != nil {
		return p, cmp.Or(err, readErr)
	}
	seen.notePauses(after)
	seen.process.Anonymous = max(seen.process.Anonymous, after.process.Anonymous)
	w.env.vet(&before, &after)
	p = phase(before, after, seen)
	p.Name, p.Offered, p.OfferedVisits, p.Overload = s.Name, s.Drive.Rate, s.Drive.Visits, s.Overload
	p.OfferedDeliveries, p.Chats, p.Beside = s.Deliveries, s.Chats, w.env.Side != nil
	p.Step = s.Drive.Rate+s.Drive.Visits > 0 && !s.Trial
	if err == nil {
		halted := time.Now()
		err = w.coolDown(ctx, s)
		p.SettleSeconds = time.Since(halted).Seconds()
	}
	replies, readErr := w.fleet.All(reading, load.Order{Report: true})
	if err != nil && errors.Is(context.Cause(ctx), target.ErrEnded) { // the open messages will never arrive, so they have no latency
		replies, warm = nil, nil
	}
	w.env.setLatencies(&p, histograms(&p, load.Merge(replies)))
	if p.Step && continuesRamp {
		all := histograms(&report.Phase{}, load.Merge(append(warm, replies...)))
		if p.WithWarmUp = all.Latencies(); w.env.Part != nil {
			p.WarmUpHistograms = all
		}
	}

	if err = cmp.Or(err, readErr); err != nil {
		p.Name += ", cut short"
		w.env.result.Phases = append(w.env.result.Phases, p)
		return p, err
	}
	if p.ServerCPUPerMillion > 0 {
		w.env.Printf("%s: %s messages/s, CPU seconds per million messages: server %s, client %s", s.Name, report.Number(p.Rate), report.Number(p.ServerCPUPerMillion), report.Number(p.ClientCPUPerMillion))
	}
	return p, nil
}

// warmUp starts a phase's load, and returns the sample with which its measured part begins, and the
// latencies until then.
func (w *World) warmUp(ctx context.Context, s PhaseSpec) (first sample, warm []load.Reply, err error) {
	if err := w.env.Side.meet(ctx); err != nil {
		return first, warm, err
	}
	if err := w.env.awaitTurn(ctx, s.Name, s.Warm+s.During); err != nil {
		return first, warm, err
	}
	was, err := w.status(ctx)
	if err != nil {
		return first, warm, err
	}
	if !w.unsettled {
		w.openBefore = was.Open
	}

	// The timeline counts the setup's messages here, so the load must start later.
	w.env.timeline.enter(w, s.Name+", warm-up", true)
	if _, err := w.fleet.All(ctx, load.Order{Mark: true}); err != nil {
		return first, warm, err
	}
	if err := w.driveAll(ctx, s); err != nil {
		return first, warm, err
	}
	// The warm-up does not read the server, or a node that hangs would extend it until the outage is over.
	if err := pass(ctx, s.Warm); err != nil {
		return first, warm, err
	}
	if s.Warmed != nil {
		if err := s.Warmed(ctx); err != nil {
			return first, warm, err
		}
	}

	if warm, err = w.fleet.All(ctx, load.Order{Warmed: true}); err != nil {
		return first, warm, err
	}
	if first, err = w.sample(ctx); err != nil || s.Begin == nil {
		return first, warm, err
	}
	return first, warm, s.Begin(ctx)
}

// coolDown waits for the messages of a phase, once sending has stopped.
func (w *World) coolDown(ctx context.Context, s PhaseSpec) error {
	if s.Halted != nil {
		if err := s.Halted(ctx); err != nil {
			return err
		}
	}
	if w.unsettled = s.Unsettled; s.Unsettled {
		return nil
	}
	return w.settle(ctx, s.Name, w.openBefore, s.Settle)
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
	metricRowCache    = "rookery_store_cache_bytes"
	metricSyncs       = "rookery_raftlog_sync_seconds_count"
	metricSyncTime    = "rookery_raftlog_sync_seconds_sum"
	metricFileSyncs   = "rookery_store_files_synced_total"
	metricLogBytes    = "rookery_raftlog_appended_bytes_total"
	metricLoopBusy    = "rookery_loop_busy_seconds_total"
	metricPauseMax    = `go_gc_duration_seconds{quantile="1"}`
	metricPauseSum    = "go_gc_duration_seconds_sum"
	metricPauses      = "go_gc_duration_seconds_count"
)

// watch records the series of the server. It returns once the time is over and
// enough, polled each second, returns true.
func (w *World) watch(ctx context.Context, name string, during time.Duration, enough func(target.Metrics) (bool, error)) (seen sample, err error) {
	w.env.timeline.enter(w, name, true)
	begin := time.Now()
	last, err := w.sample(ctx)
	if err != nil {
		return seen, err
	}
	seen.notePauses(last)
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
		seen.notePauses(now)
		seen.process.Anonymous = max(seen.process.Anonymous, now.process.Anonymous)
		from, to := last, now
		w.env.vet(&from, &to)
		second := between(from, to)
		second.At = time.Since(begin).Seconds()
		seen.series = append(seen.series, second)
		last = now
		if to.unknown == "" {
			w.env.timeline.showServer(second.ServerCores)
			w.env.timeline.markBackground(from, to)
		}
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
	if b.unknown != "" {
		seen.pause, seen.process.Anonymous = 0, 0
	}
	written := b.process.BytesWritten - a.process.BytesWritten
	p := report.Phase{
		Seconds: took, Messages: b.load.Tally.Accepted - a.load.Tally.Accepted,
		ServerCores: server / took, ClientCores: client / took, LoopSeconds: diff(metricLoopBusy),
		StealCores: (b.system.Steal - a.system.Steal).Seconds() / took,
		OtherCores: otherCores(a, b), ServerUnknown: b.unknown,
		ClientBusy: 1 - (b.load.Idle-a.load.Idle).Seconds()/(b.load.Run-a.load.Run).Seconds(),

		ResidentBytes: b.process.Resident, MaxAnonymousBytes: seen.process.Anonymous, BytesWritten: written, LogBytes: diff(metricLogBytes),
		Syncs: diff(metricSyncs) + diff(metricFileSyncs), Checkpoints: diff(metricCheckpoints), Activations: diff(metricActivations),
		RowCacheBytes: b.metrics[metricRowCache],
		Entries:       diff(metricEntries), Mutations: diff(metricMutations), Woke: b.load.Woke - a.load.Woke,
		Visits: b.load.Visits - a.load.Visits, Heartbeats: b.load.Heartbeats - a.load.Heartbeats,
		Collections: diff(metricPauses), PauseMs: 1000 * diff(metricPauseSum), MaxPauseMs: 1000 * seen.pause, PauseIsBound: seen.pause > seen.exactPause,

		Refused: b.load.Errors - a.load.Errors, Series: seen.series,
	}
	p.DeliveriesPerSecond = float64(b.load.Tally.Delivered-a.load.Tally.Delivered) / took
	p.Rate = float64(p.Messages) / took
	if n := diff(metricSyncs); n > 0 {
		p.SyncMeanMs = 1000 * diff(metricSyncTime) / n
	}
	perMessage(&p, a, b)
	setUsage(&p, a, b)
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

// histograms returns a phase's histograms. It also adds the report's error codes to the phase.
func histograms(p *report.Phase, r load.Report) report.Histograms {
	if len(r.Codes) > 0 {
		p.Codes = r.Codes
	}
	h := report.Histograms{
		report.Sent: r.Sent, report.Deliver: r.Delivered, report.Receipt: r.Receipted, report.LastMember: r.Last,
		report.Attempt: r.Attempt, report.Ping: r.Ping, report.Visit: r.Visit, report.Late: r.Late,
	}
	if p.Offered == 0 { // in a closed loop, only pings are scheduled, so only pings can be late
		h[report.Late] = r.PingLate
	}
	return h
}

// setLatencies completes a phase. A part keeps its histograms for the merge. It drops the servers' per-message costs, because
// they include the work for the other parts' messages.
func (e *Env) setLatencies(p *report.Phase, h report.Histograms) {
	if p.SetLatencies(h); e.Part != nil {
		p.Histograms, p.ServerCPUPerMillion, p.BytesWrittenPerMessage = h, 0, 0
	}
}

// fetchWithin is how long a device that has come back gets for its messages.
const fetchWithin = 10 * time.Second

// settle waits until no more messages are open than before. A timeout is not an error here; the
// ledger reports what is missing. Devices that cannot connect are one, because the messages that
// wait for them are not lost.
func (w *World) settle(ctx context.Context, name string, before int, timeout time.Duration) error {
	deadline := time.Now().Add(cmp.Or(timeout, 30*time.Second)).UnixNano()
	_, err := w.wait(ctx, name+", settling", backlogTimeout, func(s load.Status) bool {
		if s.Live < s.Wanted {
			deadline = max(deadline, s.Now+int64(fetchWithin))
		}
		backingOff := s.Errors > 0 && s.Tally.Accepted+s.Tally.Refused < s.Tally.Sent && s.Now < deadline+int64(load.ReturnWithin)
		return s.Open <= before || s.Now > deadline && !backingOff
	})
	return err
}
