package scenario

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Browsers holds sessions that behave as the web app does, on simulated sockets. It is `make million`.
type Browsers struct {
	Sessions, Stay int
	Rate           float64
	During, Rest   time.Duration
	Warm           time.Duration
	Accounts       string
	CountsOnly     bool
	RestartOne     bool
	KillOne        bool

	kept string // the folder in Accounts that PrepareData has chosen
}

const (
	// browsersMax fit into the generator's one event loop, together with the probes and the handshakes.
	browsersMax   = 8_000_000
	openChatEvery = 10 // sessions
	// browserFlowsMax bounds the generator's memory. At the default rate, each sends once in 11 minutes.
	browserFlowsMax = 200_000
	chatsAtOnce     = 200
	cutAtOnce       = 1000 // between two rounds of the generator, so that it goes on sending
	trafficWarm     = 5 * time.Second
	browsersSettle  = 2 * time.Minute
	browsersTimeout = 5 * time.Minute // of a step that takes seconds on a healthy node

	metricSessionsHeld = "rookery_sessions"
	metricAsleep       = "rookery_sessions_asleep"
	metricAllocated    = "go_memstats_alloc_bytes_total"
)

// The groups of flows.
const (
	flowsOfAll = iota
	flowsOfStayers
)

// Name of the scenario.
func (*Browsers) Name() string { return "browsers" }

// Doc of the scenario.
func (*Browsers) Doc() string {
	return "many browser clients on one node, using simulated sockets, followed by a mass disconnect"
}

// Flags of the scenario.
func (b *Browsers) Flags(fs *flag.FlagSet) {
	fs.IntVar(&b.Sessions, "sessions", 1_000_000, "sessions, one per user; from 100 to 8,000,000")
	fs.IntVar(&b.Stay, "stay", 2000, "sessions that keep sending during the mass disconnect; at most 20% of all sessions")
	fs.Float64Var(&b.Rate, "rate", 300, "deliveries per second")
	fs.DurationVar(&b.During, "during", time.Minute, "duration of the traffic phase")
	fs.DurationVar(&b.Rest, "rest", 30*time.Second, "duration of each idle phase, and of the traffic phase after the mass disconnect. To get heartbeat metrics, make it at least one heartbeat interval")
	fs.DurationVar(&b.Warm, "warm", 0, "start measuring only after the node has run this long, including the time to connect the clients")
	fs.StringVar(&b.Accounts, "accounts", "bench-accounts", "keep the accounts and their tokens in this `directory`, for later runs of the same command")
	fs.BoolVar(&b.CountsOnly, "counts-only", false, "keep the run valid even if the load generator lags, for tests on a busy machine; the report then includes a note")
	fs.BoolVar(&b.RestartOne, "restart-one", false, "with --nodes 3: add a traffic phase in which one node is stopped with SIGTERM and restarted")
	fs.BoolVar(&b.KillOne, "kill-one", false, "with --nodes 3: add a traffic phase in which one node is killed with SIGKILL and its clients reconnect to the other nodes")
}

// Settings of the node.
func (b *Browsers) Settings() Settings { return Settings{OwnNode: true, Simulated: b.Sessions} }

// NeedsLimits keeps the node's default rate limits.
func (*Browsers) NeedsLimits() bool { return true }

// Validate reports every invalid parameter.
func (b *Browsers) Validate() error {
	const least = 100
	var f faults
	f.check(b.Sessions >= least && b.Sessions <= browsersMax, "sessions: %d must be between %d and %d", b.Sessions, least, browsersMax)
	f.even("stay", b.Stay)
	f.rate(b.Rate)
	f.durations(b.During, b.Warm)
	f.check(b.Rest > 0, "rest: %v must be positive", b.Rest)
	f.check(b.Accounts != "", "accounts: must be a directory path")
	f.check(!b.KillOne || !b.RestartOne, "kill-one: cannot be combined with --restart-one, which leaves that node without clients")
	return f.err()
}

// stayers is an even number.
func (b *Browsers) stayers() int { return min(b.Stay, b.Sessions/10*2) }

// Run measures once.
func (b *Browsers) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(b.Name())
	r.Browsers = &report.Browsers{SimulatedSockets: true}
	r.Note("the sockets are simulated: the results exclude the kernel's socket memory and its CPU time for reads and writes")
	if b.CountsOnly {
		r.Note("--counts-only is set: the latencies may reflect the load generator rather than the node")
	}

	tokens, err := os.Open(filepath.Join(b.kept, keptTokens))
	if err != nil {
		return nil, err
	}
	defer tokens.Close()
	defer collectOften()()
	w := &World{env: env}
	defer func() { err = errors.Join(err, w.Close()) }()

	ctx, memory := watchMemory(ctx, env.Node)
	for _, step := range []func() error{
		func() error { return b.connect(ctx, w, r, accountFile{tokens}) },
		func() error { return b.measureIdle(ctx, w, r) },
		func() error { return b.measureTraffic(ctx, w, r, memory) },
		func() error { return b.measureRestart(ctx, w, r) },
		func() error { return b.measureCrash(ctx, w, r) },
		func() error { return b.measureLeaving(ctx, w, r) },
		func() error { return w.Finish(ctx, r) },
	} {
		if err = step(); err != nil {
			break
		}
	}

	r.MaxAnonymousBytes = float64(memory.peak.Load())
	if r.LostConnections > 0 {
		r.Invalidate("the node did not keep all sessions connected: %d connections were lost", r.LostConnections)
	}
	return r, cmp.Or(memory.stop(), err)
}

// setup makes users 2i and 2i+1 partners. All who stay send, and an even sample of the others.
func (b *Browsers) setup(accounts accountFile) (load.Setup, error) {
	s := load.Setup{Browsers: true, Users: make([]load.User, b.Sessions), ProbeEvery: probeEvery}
	s.Token = func(user int) (string, error) {
		_, token, err := accounts.read(user)
		return token, err
	}
	oneDevice := []load.Device{{Number: 1}}
	for i := range s.Users {
		name, _, err := accounts.read(i)
		if err != nil {
			return s, err
		}
		s.Users[i] = load.User{Name: name, Devices: oneDevice}
	}

	sampleEvery := (b.Sessions + browserFlowsMax - 1) / browserFlowsMax
	for u := 0; u+1 < b.Sessions; u += 2 {
		if u < b.stayers() || u/2%sampleEvery == 0 {
			s.Flows = append(s.Flows, load.Flow{User: u, To: u + 1}, load.Flow{User: u + 1, To: u})
		}
	}
	return s, nil
}

func (b *Browsers) connect(ctx context.Context, w *World, r *report.Result, accounts accountFile) error {
	s, err := b.setup(accounts)
	if err != nil {
		return err
	}
	prefix, run, err := newRun()
	if err != nil {
		return err
	}
	made, err := w.env.Node.MakeUsers(ctx, prefix+"probe", probes, 1, func(int) {})
	if err != nil {
		return err
	}
	for _, u := range made {
		s.Probes = append(s.Probes, load.Device(u.Devices[0]))
	}
	if r.Browsers.EmptyHeapBytes, err = collectedHeap(ctx, w.env.Node); err != nil {
		return err
	}

	s.Network = w.env.Node.Network
	w.spans = [][]load.Span{{{To: b.Sessions}}}
	w.flows = [][]load.Span{{flowsOfAll: {To: len(s.Flows)}, flowsOfStayers: {To: b.stayers()}}}
	if err := w.startWorkers(ctx, run, []load.Setup{s}); err != nil {
		return err
	}
	if err := w.begin(ctx, 0, Everybody); err != nil {
		return err
	}
	st, err := w.wait(ctx, "connect", math.MaxInt64, allAreLive)
	if err != nil {
		return err
	}

	r.Sessions = b.Sessions
	r.Browsers.ConnectsPerSecond = float64(st.Live) / time.Duration(st.LastDrained-st.FirstDial).Seconds()
	w.env.Printf("%d connected; the generator has %d MiB of heap", st.Live, collectRarely()/bytesPerMiB)
	w.env.timeline.enter(w, "warm-up", false)
	return pass(ctx, b.Warm-time.Since(r.Started))
}

// measureIdle measures the sessions without messages, before and after some of them open a chat.
func (b *Browsers) measureIdle(ctx context.Context, w *World, r *report.Result) (err error) {
	f := r.Browsers
	if _, _, err := b.rest(ctx, w, r, "rest"); err != nil {
		return err
	}
	before, after, err := b.rest(ctx, w, r, "heartbeats")
	if err != nil {
		return err
	}
	f.Heartbeats = float64(after.load.Heartbeats - before.load.Heartbeats)
	if f.Heartbeats > 0 {
		f.GarbagePerHeartbeat = (after.metrics[metricAllocated] - before.metrics[metricAllocated]) / f.Heartbeats
		f.HeartbeatMicros = float64((after.process.CPU - before.process.CPU).Microseconds()) / f.Heartbeats
	} else {
		r.Note("heartbeat metrics are omitted: no heartbeat occurred during the idle phase; raise --rest")
	}
	if f.IdleHeapBytes, err = collectedHeap(ctx, w.env.Node); err != nil {
		return err
	}
	r.HeapBytesPerSession = growth(r, "heapBytesPerSession", f.IdleHeapBytes-f.EmptyHeapBytes) / float64(b.Sessions)

	if err := b.openChats(ctx, w, f); err != nil {
		return err
	}
	if _, after, err = b.rest(ctx, w, r, "chats are open"); err != nil {
		return err
	}
	withChats, err := collectedHeap(ctx, w.env.Node)
	if err != nil {
		return err
	}
	f.Hibernated, f.OpenChatBytes = after.metrics[metricAsleep], growth(r, "browsers.openChatBytes", withChats-f.IdleHeapBytes)/f.OpenChats
	w.env.Printf("idle: %.0f MiB of heap, %.0f MiB with open chats", f.IdleHeapBytes/bytesPerMiB, withChats/bytesPerMiB)
	return nil
}

// rest is a phase of heartbeats alone. It reads the node's metrics only at its ends, because a read makes garbage.
func (b *Browsers) rest(ctx context.Context, w *World, r *report.Result, name string) (before, after sample, err error) {
	w.env.timeline.enter(w, name, false)
	if err = w.env.hibernate(ctx, r, b.Sessions/openChatEvery); err != nil {
		return before, after, err
	}
	if before, err = w.sample(ctx); err != nil {
		return before, after, err
	}
	if err = pass(ctx, b.Rest); err != nil {
		return before, after, err
	}
	if after, err = w.sample(ctx); err != nil {
		return before, after, err
	}

	p := phase(before, after, sample{})
	p.Name = name
	r.Phases = append(r.Phases, p)
	return before, after, nil
}

// openChats has every tenth user watch its partner, and waits for the presence that answers each watch.
func (b *Browsers) openChats(ctx context.Context, w *World, f *report.Browsers) error {
	for tenth := 0; tenth < b.Sessions/openChatEvery; {
		var chats []load.OpenChat
		for ; tenth < b.Sessions/openChatEvery && len(chats) < chatsAtOnce; tenth++ {
			user := tenth*openChatEvery + tenth%openChatEvery // the offset keeps them apart from the sample that sends
			chats = append(chats, load.OpenChat{User: user, With: user ^ 1})
		}
		if _, err := w.fleet.All(ctx, load.Order{OpenChats: chats}); err != nil {
			return err
		}
		if _, err := w.wait(ctx, "open chats", browsersTimeout, func(s load.Status) bool { return s.Presences >= uint64(tenth) }); err != nil {
			return err
		}
		f.OpenChats = float64(tenth)
	}
	return nil
}

func (b *Browsers) traffic(name string, flows int) PhaseSpec {
	return PhaseSpec{Name: name, Group: flows, Drive: load.Drive{Rate: b.Rate}, Deliveries: b.Rate, Warm: min(trafficWarm, b.Rest), Settle: browsersSettle}
}

func (b *Browsers) measureTraffic(ctx context.Context, w *World, r *report.Result, memory *memoryWatch) error {
	s := b.traffic("traffic", flowsOfAll)
	s.During, s.Overload = b.During, b.CountsOnly
	p, err := w.Measure(ctx, s)
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, p)
	publishLatencies(r, p)
	r.DeliveriesPerSecond, r.ServerCores = p.DeliveriesPerSecond, p.ServerCores

	f := r.Browsers
	f.LoopBusy, f.RefusedSends = p.LoopSeconds/p.Seconds, float64(p.Refused)
	f.Collections = p.Collections
	f.MostBytesPerSession = float64(max(memory.peak.Load(), p.MaxAnonymousBytes)) / float64(b.Sessions)
	if f.LiveHeapBytes, err = collectedHeap(ctx, w.env.Node); err != nil {
		return err
	}

	loops, err := countLoops(ctx, w.env.Node)
	f.LoopBusyPercent = 100 * f.LoopBusy / float64(max(loops, 1))
	return err
}

// countLoops returns the number of event loops of all nodes.
func countLoops(ctx context.Context, node *target.Node) (loops int, err error) {
	for _, n := range node.All() {
		metrics, err := n.Admin.Metrics(ctx)
		if err != nil {
			return 0, err
		}
		for series := range metrics {
			if strings.HasPrefix(series, metricLoopBusy+"{") {
				loops++
			}
		}
	}
	return loops, nil
}

func (b *Browsers) measureRestart(ctx context.Context, w *World, r *report.Result) error {
	if !b.RestartOne {
		return nil
	}
	w.env.unobserved = "a node was restarted"
	defer func() { w.env.unobserved = "" }()

	others, quiet := w.env.Node.Others, r.Phases[len(r.Phases)-1]
	p, err := w.whileRestarting(ctx, others[len(others)-1:], r, quiet, func(s PhaseSpec) (report.Phase, error) {
		s.Drive, s.Deliveries, s.Settle = load.Drive{Rate: b.Rate}, b.Rate, browsersSettle
		return w.Measure(ctx, s)
	})
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, p)
	_, err = w.wait(ctx, "return", browsersTimeout, allAreLive)
	return err
}

func allAreLive(s load.Status) bool { return s.Live == s.Wanted }

func (w *World) cutInBatches(ctx context.Context, all load.Cut) error {
	for from := all.From; from < all.To; from += cutAtOnce {
		batch := all
		batch.From, batch.To = from, min(from+cutAtOnce, all.To)
		if _, err := w.fleet.All(ctx, load.Order{Cut: &batch}); err != nil {
			return err
		}
	}
	return nil
}

// measureLeaving closes nearly all connections without a close frame, as a proxy does that dies.
func (b *Browsers) measureLeaving(ctx context.Context, w *World, r *report.Result) error {
	f := r.Browsers
	var began, gone time.Time
	s := b.traffic("leaving", flowsOfStayers)
	s.Overload, s.Most = true, browsersTimeout*time.Duration(max(1, b.Sessions/1_000_000))+b.Rest
	s.Begin = func(ctx context.Context) error {
		began = time.Now()
		err := w.cutInBatches(ctx, load.Cut{Span: load.Span{From: b.stayers(), To: b.Sessions}})
		f.CutSeconds = time.Since(began).Seconds()
		return err
	}
	s.Until = func(ctx context.Context) (bool, error) {
		if !gone.IsZero() {
			return time.Since(gone) >= b.Rest, nil // the node still has to record who has left
		}
		m, err := w.env.Node.Metrics(ctx)
		if err == nil && int(m[metricSessionsHeld]) <= b.stayers()+probes {
			gone = time.Now()
		}
		return false, err
	}
	p, err := w.Measure(ctx, s)
	if err != nil {
		return err
	}

	r.Phases = append(r.Phases, p)
	f.StayersShedSends, f.StayersLongestWaitMs = float64(p.Refused), p.LongestWait()
	if gone.IsZero() {
		r.Invalidate("the node still had sessions %v after their clients had disconnected", s.Most)
		return nil
	}
	f.Left, f.LeaveSeconds = float64(b.Sessions-b.stayers()), gone.Sub(began).Seconds()
	return nil
}
