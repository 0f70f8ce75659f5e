package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Idle measures the memory of many idle sessions.
type Idle struct {
	sessions
	Rest      time.Duration
	Simulated bool
	Sample    int
}

// Name of the scenario.
func (*Idle) Name() string { return "idle" }

// Doc of the scenario.
func (*Idle) Doc() string {
	return "measures the memory per idle session, then sends one message to each session"
}

// HibernateAfter shortens hibernate-after for runs with simulated sockets; the default of a
// minute would outlast the run.
const HibernateAfter = 15 * time.Second

// acceptAtAnyRate lifts the limit under which a million would take over an hour to connect.
const acceptAtAnyRate = "--accept-rate=1000000"

// Defaults of idle.
const (
	idleSessions          = 19_000
	idleSimulated         = 1_000_000
	idleSample            = 50_000
	hibernated            = 0.01 // the share of users that may still be awake when the sessions are weighed
	hibernateTimeout      = 90 * time.Second
	collectionsForced     = 3
	bytesPerMiB           = 1 << 20
	metricLive            = "rookery_host_live_actors"
	millisPerNanosecond   = 1e-6
	restShareBeforeUsers  = 4
	restsBeforeCollecting = 2 // by default two checkpoint intervals
)

// Flags of the scenario.
func (i *Idle) Flags(fs *flag.FlagSet) {
	fs.IntVar(&i.Sessions, "sessions", 0, fmt.Sprintf("sessions, one per user (default %d; with --stand-in %d)", idleSessions, idleSimulated))
	fs.DurationVar(&i.Rest, "rest", 12*time.Second, "how long to wait after forcing garbage collection, before memory is measured. The run also waits twice this long before garbage collection, which should give the node time to write a checkpoint")
	fs.BoolVar(&i.Simulated, "stand-in", false, "with --self: use simulated sockets, so that the open file limit does not restrict the number of sessions")
	fs.IntVar(&i.Sample, "sample", idleSample, "with --stand-in: number of sessions that receive a message at the end")
}

// Settings of the node.
func (i *Idle) Settings() Settings {
	s := Settings{CheckpointEvery: checkpointEvery}
	if i.Simulated {
		s.Simulated, s.ServeFlags = i.Sessions, []string{"--hibernate-after=" + HibernateAfter.String(), acceptAtAnyRate}
	}
	return s
}

// Validate reports every invalid parameter.
func (i *Idle) Validate() error {
	if i.total() == 0 {
		i.Sessions = idleSessions
		if i.Simulated {
			i.Sessions = idleSimulated
		}
	}
	var f faults
	f.even("sessions", i.Sessions)
	f.check(i.Rest >= 0, "rest: %v must not be negative", i.Rest)
	f.even("sample", i.Sample)
	return f.err()
}

// weight is the memory of the node and of the kernel, in bytes.
type weight struct {
	resident    float64
	kernel      float64
	parts       report.Resident
	connections float64
}

// weigh reads the memory after two collections, which an idle runtime would run within minutes
// anyway. The first drops the setup's garbage; the second empties the pools.
func (e *Env) weigh(ctx context.Context, rest time.Duration) (weight, error) {
	nodes := append([]*target.Node{e.Node}, e.Node.Others...)
	for _, n := range slices.Repeat(nodes, 2) {
		if _, err := n.Collect(ctx); err != nil {
			return weight{}, err
		}
	}
	if err := pass(ctx, rest); err != nil { // the runtime returns pages gradually
		return weight{}, err
	}
	m, err := e.Node.Metrics(ctx)
	if err != nil {
		return weight{}, err
	}
	p, err := e.Node.Process(m)
	return weight{float64(p.Resident), float64(machine.KernelMemory()), residentParts(m, p), m[metricConnections]}, err
}

// growth returns the bytes by which memory has grown. If they are too few to tell from the memory's
// own variation, it returns 0, which leaves the figure out, and notes that.
func growth(r *report.Result, figure string, bytes float64) float64 {
	if bytes < bytesPerMiB {
		r.Note("%s is omitted: the memory grew by less than 1 MiB, so the run is too small to measure it", figure)
		return 0
	}
	return bytes
}

func pass(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// residentParts splits the resident memory by kind, using the Go runtime's metrics.
func residentParts(m target.Metrics, p machine.Process) report.Resident {
	r := report.Resident{
		Heap:     m["go_memstats_heap_inuse_bytes"],
		FreeHeap: m["go_memstats_heap_idle_bytes"] - m["go_memstats_heap_released_bytes"],
		Stacks:   m["go_memstats_stack_sys_bytes"],
		Runtime: m["go_memstats_mspan_sys_bytes"] + m["go_memstats_mcache_sys_bytes"] + m["go_memstats_buck_hash_sys_bytes"] +
			m["go_memstats_gc_sys_bytes"] + m["go_memstats_other_sys_bytes"],
	}
	if p.Anonymous > 0 { // else the process is on another machine
		r.Files = float64(p.Resident - p.Anonymous)
	}
	r.OffHeap = float64(p.Resident) - r.Heap - r.FreeHeap - r.Stacks - r.Runtime - r.Files
	return r
}

// size returns the number of sessions, the sample size and the kind of connections.
func (i *Idle) size(r *report.Result) (n, sample int, c ConnKind) {
	if n = i.Sessions; !i.Simulated {
		return n, n, Sockets
	}
	if sample = min(i.Sample, n); sample < n {
		r.Note("a message was sent to %d of the %d sessions, to keep the run short", sample, n)
	}
	r.Note("sockets are simulated: kernelBytesPerSession excludes socket memory")
	return n, sample, Simulated
}

// Run measures once.
func (i *Idle) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	if len(env.Node.Others) > 0 && env.Node.Own() {
		return nil, errors.New("idle starts only one node: omit --nodes")
	}
	r := env.newResult(i.Name())
	n, sample, carriage := i.size(r)
	if carriage == Sockets {
		if err := errors.Join(env.checkSeesAllParts(), env.checkRoom(n+probes, 0)); err != nil {
			return nil, err
		}
	}
	if !env.Node.Own() {
		r.Note("the node was already running, so its memory before the run is the baseline")
	}
	if err := i.baseline(ctx, env, r); err != nil {
		return nil, err
	}
	base, err := env.weigh(ctx, i.Rest/restShareBeforeUsers)
	if err != nil {
		return nil, err
	}
	if err := env.awaitTurn(ctx, "connect", 0); err != nil {
		return nil, err
	}
	w, err := env.Build(ctx, carriage, Cohort{Users: n, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	if err := env.awaitAllParts(ctx, i.total()); err != nil {
		return nil, err
	}
	if err := env.hibernate(ctx, r, i.total()); err != nil {
		return nil, err
	}
	runtime.GC() // collect the setup's garbage before pings are timed
	if i.Simulated {
		// The first worker answers the pings of all sessions, which real phones would do on their
		// own CPUs. The probes run in another worker.
		if _, err := w.fleet[0].Do(ctx, load.Order{Yield: true}); err != nil {
			return nil, err
		}
		r.Note("the generator of the simulated sockets ran at idle priority, so the latencies in the phase \"one to each\" are too high")
	}
	standing, err := env.Node.Collect(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range []Task{
		{Name: "rest", Start: func(ctx context.Context) error { return i.weigh(ctx, env, r, n, base) }},
		{Name: "collector forced", Start: func(ctx context.Context) error { return env.collect(ctx, r, standing) }},
	} {
		stall, err := w.while(ctx, r, t)
		if err != nil {
			return nil, err
		}
		r.MaxStallMs = max(r.MaxStallMs, stall)
	}
	// The last phase forces a garbage collection, which uses all CPU. Drop the generator's usage in that phase, so that
	// it is not reported as a bottleneck.
	r.Phases[len(r.Phases)-1].Generators = nil
	each, err := w.oneToEach(ctx, 0, sample)
	if err != nil {
		return nil, err
	}
	r.Phases = append(r.Phases, each)
	r.SentMs, r.DeliverMs = each.SentMs, each.DeliverMs
	if slices.ContainsFunc(r.Phases, func(p report.Phase) bool { return p.ServerUnknown != "" }) {
		r.BytesPerSession, r.HeapBytesPerSession, r.OtherBytesPerSession, r.KernelBytesPerSession, r.MaxPauseMs, r.Resident = 0, 0, 0, 0, 0, nil
	}
	if !env.Node.Here {
		r.KernelBytesPerSession = 0
	}
	return r, w.Finish(ctx, r)
}

// while measures a task during which no messages are sent. It returns the longest wait for a pong,
// in milliseconds.
func (w *World) while(ctx context.Context, r *report.Result, t Task) (stall float64, err error) {
	t.Done = func(load.Status) bool { return true }
	t.Took = func(s load.Status) (int64, int64) { return s.LastDrained, s.Now }
	begun := time.Now()
	p, err := w.Do(ctx, t)
	if err != nil {
		return 0, err
	}
	p.Seconds = time.Since(begun).Seconds()
	r.Phases = append(r.Phases, p)
	if p.PingMs != nil {
		stall = p.PingMs.Max
	}
	return stall, nil
}

// baseline pings the node before any session exists. The machine's own stalls are the floor for
// later measurements.
func (i *Idle) baseline(ctx context.Context, env *Env, r *report.Result) error {
	w, err := env.Build(ctx, Sockets, Cohort{Users: 2, Devices: 1, Pattern: Both})
	if err != nil {
		return err
	}
	if _, err = w.Connect(ctx, 0, NoUsers); err == nil {
		r.EmptyStallMs, err = w.while(ctx, r, Task{Name: "nobody there", Start: func(ctx context.Context) error { return pass(ctx, i.Rest) }})
	}
	return errors.Join(err, w.Close())
}

// hibernate waits until the node's users have hibernated; until then they cost as much as active
// ones.
func (e *Env) hibernate(ctx context.Context, r *report.Result, n int) error {
	begun := time.Now()
	for {
		m, err := e.Node.Metrics(ctx)
		if err != nil {
			return err
		}
		live := m[metricLive]
		if live <= hibernated*float64(n) {
			e.Printf("users hibernated after %.0f s", time.Since(begun).Seconds())
			return nil
		}
		if time.Since(begun) > hibernateTimeout {
			r.Note("%.0f users had not hibernated when memory was measured, so the reported memory is too high", live)
			return nil
		}
		if err := pass(ctx, time.Second/2); err != nil {
			return err
		}
	}
}

// collect forces several collections while the pings are timed.
func (e *Env) collect(ctx context.Context, r *report.Result, since target.Collections) error {
	var last target.Collections
	for range collectionsForced {
		var err error
		if last, err = e.Node.Collect(ctx); err != nil {
			return err
		}
	}
	r.MaxPauseMs = float64(last.Longest(since).Nanoseconds()) * millisPerNanosecond
	return nil
}

func (i *Idle) weigh(ctx context.Context, env *Env, r *report.Result, n int, base weight) error {
	// Sessions hibernate after their users, and the new rows leave the overlay with the next
	// checkpoint. A collection before that would leave all of it in the heap as garbage.
	if err := pass(ctx, restsBeforeCollecting*i.Rest); err != nil {
		return err
	}
	full, err := env.weigh(ctx, i.Rest)
	if err != nil {
		return err
	}
	if env.Part != nil && int(full.connections) < i.total() {
		r.Invalidate("the nodes had only %.0f of %d sessions when their memory was measured", full.connections, i.total())
	}
	each := float64(i.total())
	r.Sessions = n
	grown, heap := full.resident-base.resident, full.parts.Heap-base.parts.Heap
	if r.BytesPerSession = growth(r, "bytesPerSession", grown) / each; r.BytesPerSession > 0 {
		r.HeapBytesPerSession = growth(r, "heapBytesPerSession", heap) / each
		r.OtherBytesPerSession = growth(r, "otherBytesPerSession", grown-heap) / each
		parts := full.parts.Minus(base.parts).Each(each)
		r.Resident = &parts
	}
	r.KernelBytesPerSession = growth(r, "kernelBytesPerSession", full.kernel-base.kernel) / each
	if !i.Simulated { // both ends of each connection are in this kernel
		r.KernelBytesPerSession /= 2
	}
	env.Printf("resident %s MiB before, %s MiB with %d sessions", report.Number(base.resident/bytesPerMiB), report.Number(full.resident/bytesPerMiB), i.total())
	if env.Part != nil { // the other parts may still be measuring
		return pass(ctx, partGap)
	}
	return nil
}

// wave is how many send at the same moment: an answer is due within seconds.
const wave = 20_000

// oneToEach makes the first users of a cohort of pairs send one message each, and waits for
// delivery. A session that answers pings could still fail to deliver.
func (w *World) oneToEach(ctx context.Context, group, users int) (report.Phase, error) {
	st, err := w.fleet.Status(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	begun, first := st.Tally.Delivered, int64(0)
	arrived := func(n int) func(load.Status) bool {
		return func(s load.Status) bool {
			return s.Tally.Delivered >= begun+uint64(n) || s.Now-s.LastEvent > int64(10*time.Second)
		}
	}
	p, err := w.Do(ctx, Task{
		Name: "one to each", Timeout: 2 * time.Minute, Done: arrived(users),
		Start: func(ctx context.Context) error {
			for from := 0; from < users; from += wave {
				to := min(from+wave, users)
				s := PhaseSpec{Name: "drive", Group: group, Drive: load.Drive{Window: 1, Limit: 1}, Part: load.Span{From: from, To: to}}
				if err := w.driveAll(ctx, s); err != nil {
					return err
				}
				st, err := w.wait(ctx, "one to each", time.Minute, arrived(to))
				if err != nil {
					return err
				}
				if from == 0 {
					first = st.Driven
				}
			}
			return nil
		},
		Took: func(s load.Status) (int64, int64) { return first, lastArrival(s) },
	})
	if err != nil {
		return p, err
	}
	if err := w.halt(ctx); err != nil {
		return p, err
	}
	return p, w.settle(ctx, "one to each", 0, 30*time.Second)
}
