package scenario

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
	"github.com/rookery-im/rookery/internal/processor"
)

// sample holds the counters of server, workers and machine at one moment.
type sample struct {
	at        time.Time
	load      load.Status
	process   machine.Process
	system    machine.System
	metrics   target.Metrics
	nodes     []target.Reading      // per-node readings; metrics is their sum
	generator report.GeneratorUsage // setUsage fills in Cores, LoopBusy and CoreWait
	waited    time.Duration         // how long this process has waited for a core
	series    []report.Second
	// pause bounds the collector's longest pause so far, and exactPause is the longest that is known exactly.
	pause, exactPause float64
	// unknown, if set, is why the server's counters give no figure.
	unknown string
	// elsewhere is set if the server's CPU time is not, or may not be, part of this machine's.
	elsewhere bool
}

// notePauses adds the collections up to each of the samples. A node reports only their number, their
// sum, and the longest of its last 256, which may be from before the phase.
func (s *sample) notePauses(samples ...sample) {
	for _, next := range samples {
		if next.unknown != "" {
			continue
		}
		a, b := s.metrics, next.metrics
		s.metrics = b
		if a == nil {
			continue
		}

		longest := min(b[metricPauseSum]-a[metricPauseSum], b[metricPauseMax])
		s.pause = max(s.pause, longest)
		if b[metricPauses]-a[metricPauses] == 1 || b[metricPauseMax] > a[metricPauseMax] {
			s.exactPause = max(s.exactPause, longest)
		}
	}
}

func (w *World) sample(ctx context.Context) (s sample, err error) {
	if s, err = w.env.look(ctx); err != nil {
		return s, err
	}
	s.load, err = w.status(ctx)
	s.at = time.Now()
	return s, err
}

// lastSample is sample for the end of a phase. Once ctx has ended, it waits only briefly for the server.
func (w *World) lastSample(ctx context.Context) (s sample, err error) {
	brief, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(salvageWithin, cancel) })()
	if s, err = w.env.look(brief); err != nil && brief.Err() == nil {
		return s, err
	}
	s.load, err = w.status(context.WithoutCancel(ctx))
	s.at = time.Now()
	return s, err
}

// look samples the server and the machine. A server that does not answer is no error.
func (e *Env) look(ctx context.Context) (s sample, err error) {
	s.elsewhere, s.waited = !e.Node.Here, processor.Waited()
	s.generator = report.GeneratorUsage{Name: e.generatorName(), CoreLimit: processor.Limit(), RoundTripMs: latency.Millis(e.RoundTrip)}
	if s.unknown = e.unobserved; s.unknown == "" {
		s.unknown = e.Node.Uncovered
		if err = e.readServer(ctx, &s); err != nil {
			err = e.readServer(ctx, &s)
		}
	}
	if err != nil {
		s.unknown = "a node did not respond to a /metrics request"
	}
	if s.unknown != "" {
		s.process, s.nodes = machine.Process{}, nil
	}

	s.system, err = machine.ReadSystem()
	s.at = time.Now()
	return s, cmp.Or(ctx.Err(), err)
}

// metricsTimeout keeps a running node that hangs from holding up a phase. The bench's own may be overloaded on purpose.
const metricsTimeout = 3 * time.Second

func (e *Env) readServer(ctx context.Context, s *sample) (err error) {
	if !e.Node.Own() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, metricsTimeout)
		defer cancel()
	}
	if s.nodes, err = e.Node.ReadEach(ctx); err != nil {
		return err
	}
	s.metrics = target.Sum(s.nodes)
	s.process, err = e.Node.Process(s.metrics)
	return err
}

const (
	metricSents       = "rookery_sents_total"
	metricConnections = "rookery_transport_connections"
	metricMembers     = "rookery_membership_members"
	// Other clients count if they exceed this share of the bench's load, plus a number that covers
	// the time between reading the server's counters and the workers'.
	foreignShare, foreignSlack = 0.1, 25
	// startJitter is how far a process's start time moves when the clock is adjusted, in seconds.
	startJitter = 2
)

// vet removes the server's counters from two samples, unless their difference is of all nodes and only of this run.
func (e *Env) vet(a, b *sample) {
	why, nodes := "", float64(1+len(e.Node.Others))
	switch ours := float64(Accepted.of(a.load, b.load)); {
	case a.unknown != "":
		why = a.unknown
	case b.unknown != "":
		why = b.unknown
	case e.Node.Own():
	case hasRestarted(a.metrics, b.metrics):
		why = "a node has restarted"
	case b.metrics[metricMembers] > nodes*nodes: // each node counts all
		why = "a node has joined that is not listed in --admin"
	case isForeign(b.metrics[metricSents]-a.metrics[metricSents], e.sentByAllParts(ours)):
		why = fmt.Sprintf("other clients are also sending: the server has accepted %.0f messages, %.0f of them from this run", b.metrics[metricSents]-a.metrics[metricSents], ours*float64(e.parts()))
	case isForeign(b.metrics[metricConnections], float64(b.load.Wanted*e.parts())):
		why = fmt.Sprintf("other clients are connected: the server has %.0f connections, %d of them from this run", b.metrics[metricConnections], b.load.Wanted*e.parts())
	}
	if why != "" {
		a.process, a.metrics = machine.Process{}, nil
		b.process, b.metrics, b.unknown = machine.Process{}, nil, why
	}
}

// sentByAllParts estimates an upper limit for the messages that all parts sent, from this generator's count.
func (e *Env) sentByAllParts(ours float64) float64 {
	switch {
	case e.Part == nil:
		return ours
	case ours == 0: // this part has sent nothing yet, but another part may have started a moment earlier
		return math.Inf(1)
	}
	// The parts send on independent random schedules, so allow each part four standard deviations above this part's
	// count.
	return float64(e.Part.Of) * (ours + 4*math.Sqrt(ours))
}

func isForeign(all, ours float64) bool { return all > ours*(1+foreignShare)+foreignSlack }

// otherCores is the CPU that neither the server nor the generator took on this machine, or 0 if that is not known.
func otherCores(a, b sample) float64 {
	if b.unknown != "" || b.elsewhere {
		return 0
	}
	others := b.system.Busy - a.system.Busy - (b.process.CPU - a.process.CPU) - (b.load.CPU - a.load.CPU)
	return max(0, others.Seconds()/b.at.Sub(a.at).Seconds())
}
