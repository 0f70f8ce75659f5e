package scenario

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Lines is how the seconds of a run are printed.
type Lines uint8

const (
	// AllLines has a line for each second.
	AllLines Lines = iota
	// FewLines suits a log: it has the first second of each stage, every tenth, and after the setup those with errors.
	FewLines
	// ShortLines fit a terminal.
	ShortLines
)

// timeline prints what the clients see in each second, and keeps it from the first phase on. It
// never asks the server, so it goes on while that is down.
type timeline struct {
	out     io.Writer
	lines   Lines
	stopped chan struct{}
	running sync.WaitGroup

	mu      sync.Mutex
	world   *World // nil between two
	last    load.Status
	stage   string
	seconds int       // in that stage
	began   time.Time // of the first phase
	server  string    // for the next line
	moments []report.Moment
	stops   []report.Stop
	setup   uint64 // messages accepted before the first phase

	background []report.Background
}

func startTimeline(out io.Writer, lines Lines) *timeline {
	t := &timeline{out: out, lines: lines, stopped: make(chan struct{})}
	t.running.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for {
			select {
			case <-t.stopped:
				return
			case <-ticker.C:
				t.record()
			}
		}
	})
	return t
}

func (t *timeline) stop() []report.Moment {
	close(t.stopped)
	t.running.Wait()
	return t.moments
}

// enter names what a world does from now on. The setup before the first phase is only printed.
func (t *timeline) enter(w *World, stage string, isPhase bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first := isPhase && t.began.IsZero()
	if first || t.world != w {
		t.world = w
		t.last, _ = t.read() // what came before belongs to no second
	}
	if first {
		t.began, t.setup = time.Now(), t.last.Tally.Accepted
	}
	if t.stage != stage {
		t.stage, t.seconds = stage, 0
	}
}

// leave returns once the timeline has stopped using a world's workers.
func (t *timeline) leave(w *World) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.world == w {
		t.world = nil
	}
}

// worstP99 returns the delivery p99 of the worst second of a stage.
func (t *timeline) worstP99(stage string) (ms float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range t.moments {
		if m.Phase == stage {
			ms = max(ms, m.P99Ms)
		}
	}
	return ms
}

// markStop records that the bench stops a node now.
func (t *timeline) markStop(n *target.Node) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stops = append(t.stops, report.Stop{At: t.secondOf(time.Now()), Node: n.Name()})
}

func (t *timeline) showServer(cores float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.server = fmt.Sprintf("  server %.2f cores", cores)
}

// read returns the workers' status and their latencies since the last read, which are nil if one has failed.
func (t *timeline) read() (load.Status, *latency.Histogram) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	replies, err := t.world.fleet.All(ctx, load.Order{Recent: true})
	if err != nil { // the scenario gets the same error
		return t.last, nil
	}
	recent := latency.New()
	for _, r := range replies {
		recent.Add(r.Recent)
	}
	return load.Sum(replies), recent
}

// shortestMoment keeps a rate from being taken over too few messages.
const shortestMoment = time.Second / 4

func (t *timeline) record() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.world == nil || time.Since(time.Unix(0, t.last.Now)) < shortestMoment {
		return
	}
	now, recent := t.read()
	if recent == nil {
		return
	}

	m := momentBetween(t.last, now, recent)
	m.Phase, t.last = t.stage, now
	line := fmt.Sprintf("%d of %d connected, %d messages outstanding, %d errors", now.Live, now.Wanted, now.Open, m.Errors)
	if !t.began.IsZero() {
		m.At = t.secondOf(time.Now())
		t.moments = append(t.moments, m)
		line = fmt.Sprintf("%4.0f s %7.0f sent/s %7.0f delivered/s  p50 %5s  p99 %5s ms %4d errors %6d connected%s",
			m.At, m.Rate, m.Deliveries, latencyText(m.P50Ms), latencyText(m.P99Ms), m.Errors, m.Connections, t.server)
	}

	switch {
	case t.lines == ShortLines && t.began.IsZero():
		fmt.Fprintf(t.out, "%s: %s\n", t.stage, line)
	case t.lines == ShortLines:
		fmt.Fprintf(t.out, "%s: %.0f delivered/s, p99 %s ms, %d errors, %d connected\n", t.stage, m.Deliveries, latencyText(m.P99Ms), m.Errors, m.Connections)
	case t.lines == AllLines, t.seconds%10 == 0, m.Errors > 0 && !t.began.IsZero():
		fmt.Fprintf(t.out, "  %-26s %s\n", t.stage, line)
	}
	t.seconds++
	t.server = ""
}

// latencyText does not let a second without deliveries look fast.
func latencyText(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return report.Number(ms)
}

func momentBetween(a, b load.Status, recent *latency.Histogram) report.Moment {
	took := time.Duration(b.Now - a.Now).Seconds()
	return report.Moment{
		Rate: float64(Accepted.of(a, b)) / took, Deliveries: float64(Delivered.of(a, b)) / took, Visits: float64(b.Visits-a.Visits) / took,
		P50Ms: latency.Millis(recent.Quantile(50)), P99Ms: latency.Millis(recent.Quantile(99)),
		Errors: int(b.Errors-a.Errors) + b.Lost - a.Lost + b.Retries - a.Retries, Connections: b.Live,
	}
}
