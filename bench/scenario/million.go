package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
)

// Million connects as many real sessions as the machine can support, and then sends a message to each.
//
// It connects in steps of up to 19,000, each from a new worker process. If one process may not open enough
// descriptors, the run adds gateways: 53 at a limit of 20,000. The run adds 2.4 million sessions at most, and stops
// early, with a result, when time, memory, CPU or a limit of the kernel runs short, or when the cluster is
// overloaded. It is aborted without a result when 90% of a resource is in use, or two minutes after --within.
//
// With --pause, recoverSeconds runs from the end of the pause to the last connection or reattachment, sampled
// every 3 s or so.
type Million struct {
	Sessions   int
	PerGateway int
	Within     time.Duration
	Share      float64
	Pause      time.Duration
}

// Bounds of million.
const (
	millionMost = stepMost * stepsMost // maximum number of sessions
	stepMost    = 19_000               // maximum number of sessions per step
	stepsMost   = 128                  // maximum number of steps; each uses up to two processes and a /16 of source addresses
	stepTimeout = time.Minute
	nodeSpare   = 1000 // descriptors that a node does not give to sessions
	growShare   = 0.65 // of Within; the rest is for the messages
)

// Name of the scenario.
func (*Million) Name() string { return "million" }

// Doc of the scenario.
func (*Million) Doc() string {
	return "connects a very large number of real sockets to a temporary local cluster, then sends one message to each"
}

// Flags of the scenario.
func (m *Million) Flags(fs *flag.FlagSet) {
	fs.IntVar(&m.Sessions, "sessions", 1_000_000, "target number of sessions, one per user")
	fs.IntVar(&m.PerGateway, "per-gateway", 0, "sessions per server process (0: as many as the open file limit allows)")
	fs.DurationVar(&m.Within, "within", 20*time.Minute, "time limit for the run; no more sessions are added after 65% of this time")
	fs.DurationVar(&m.Pause, "pause", 0, "suspend the first data node for this long before sending the messages, and measure the recovery")
	fs.Float64Var(&m.Share, "memory-share", 0.75, "stop adding sessions when this fraction of memory, or of a kernel limit, is in use")
}

// Settings let one machine play both sides: at the default heartbeat, a million sessions would
// exchange 33,000 pings a second.
func (*Million) Settings() Settings {
	return Settings{
		OwnCluster: true, CheckpointEvery: time.Minute,
		ServeFlags: []string{"--heartbeat=10m", "--hibernate-after=3s", "--accept-rate=1000000"},
	}
}

// Validate reports every invalid parameter.
func (m *Million) Validate() error {
	var f faults
	f.even("sessions", m.Sessions)
	f.check(m.Sessions <= millionMost, "sessions: %d must be at most %d", m.Sessions, millionMost)
	if m.PerGateway != 0 {
		f.even("per-gateway", m.PerGateway)
	}
	f.check(m.Within >= time.Second && m.Within <= 2*time.Hour, "within: %v must be between 1s and 2h", m.Within)
	f.check(m.Pause >= 0 && m.Pause <= time.Minute, "pause: %v must be between 0s and 1m", m.Pause)
	f.check(m.Share > 0 && m.Share <= shareMost, "memory-share: %g must be above 0 and at most %g", m.Share, shareMost)
	return f.err()
}

// capacity returns the sessions of one server process, an even number.
func (m *Million) capacity(descriptors int) int {
	n := m.Sessions
	if m.PerGateway > 0 {
		n = min(n, m.PerGateway)
	}
	if descriptors > 0 {
		n = min(n, max(descriptors/2, descriptors-nodeSpare))
	}
	return n / 2 * 2
}

// millionRun is one run. Each step adds a worker to the world's fleet.
type millionRun struct {
	*Million
	world    *World
	guard    guard
	result   *report.Result
	began    time.Time
	sizes    []int // sessions of each step that has connected
	returned int   // connections that were lost because of the pause
}

// Run measures once.
func (m *Million) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	if env.Workers != 0 {
		return nil, errors.New("each step has one worker: omit --workers")
	}
	run := &millionRun{
		Million: m, world: &World{env: env}, result: env.newResult(m.Name()), began: time.Now(),
		guard: guard{root: os.DirFS("/"), share: m.Share, cores: env.Machine.Cores},
	}
	ctx, abort := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { abort(run.guard.watch(ctx, m.Within+2*stepTimeout)) })
	if err = run.measure(ctx); ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	abort(nil)
	watching.Wait()
	env.Printf("stopping %d servers and %d workers", len(env.Node.Addresses()), len(run.world.fleet))
	// The servers go first, or they would record the end of every session.
	err = errors.Join(err, env.Node.KillAll())
	_ = run.world.Close() // the audit is over, and an aborted worker ends with an error
	return run.result, err
}

func (m *millionRun) measure(ctx context.Context) error {
	w, r := m.world, m.result
	kernel := machine.KernelMemory()
	empty, err := w.env.Node.Process(nil)
	if err != nil {
		return err
	}
	if err := m.phase(ctx, "register and connect", m.grow); err != nil {
		return err
	}
	if w.devs == 0 {
		return fmt.Errorf("no sessions were added: %s", r.StoppedBy)
	}
	r.Processes = float64(len(w.env.Node.Addresses()))
	r.ConnectRate = float64(w.devs) / r.Phases[0].Seconds
	r.ClusterBytesPerSession = growth(r, "clusterBytesPerSession", float64(r.Phases[0].ResidentBytes-empty.Resident)) / float64(w.devs)
	r.KernelBytesPerSession = growth(r, "kernelBytesPerSession", float64(machine.KernelMemory()-kernel)) / float64(w.devs) / 2 // both ends are here
	if m.Pause > 0 {
		if err := m.phase(ctx, "pause and recover", m.pause); err != nil {
			return err
		}
	}
	if err := m.phase(ctx, "one to each", m.sendToEach); err != nil {
		return err
	}
	each := r.Phases[len(r.Phases)-1]
	r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = each.Rate, each.ServerCPUPerMillion, each.ClientCPUPerMillion
	if err := w.Finish(ctx, r); err != nil {
		return err
	}
	r.Problems = r.Problems[:min(len(r.Problems), 10)] // every worker reports the same
	r.Sessions, r.SessionsReached = w.devs, float64(r.Tally.Delivered)
	if r.StoppedBy != "" {
		r.Invalidate("stopped at %d of %d sessions: %s", w.devs, m.Sessions, r.StoppedBy)
	}
	if r.LostConnections > m.returned {
		r.Invalidate("not all sessions stayed connected")
	}
	return nil
}

// phase measures some work, during which workers and servers may be added.
func (m *millionRun) phase(ctx context.Context, name string, work func(context.Context) error) error {
	before, err := m.world.sample(ctx)
	if err != nil {
		return err
	}
	if err := work(ctx); err != nil {
		return err
	}
	after, err := m.world.sample(ctx)
	if err != nil {
		return err
	}
	m.world.env.vet(&before, &after)
	var seen sample
	seen.notePauses(before, after)
	p := phase(before, after, seen)
	p.Name, p.ClientBusy = name, 0 // an average over mostly idle workers would mislead
	m.result.Phases = append(m.result.Phases, p)
	return nil
}

// sendWave is how many sessions send at once. At most two waves are undelivered. One data node must load all
// their users within a send's deadline, also while it collects the heap of a million sessions.
const sendWave = 500

// sendToEach has every session send to its partner, while all stay connected. If messages stop
// arriving it gives up, and the audit reports them.
func (m *millionRun) sendToEach(ctx context.Context) error {
	fleet, sent := m.world.fleet, 0
	for i, size := range m.sizes {
		if time.Since(m.began) > m.Within {
			m.result.Invalidate("the time limit was reached after sending to %d of %d sessions: raise --within", sent, m.world.devs)
			break
		}
		if r := m.guard.scarcest(); r.Share() >= shareSending {
			m.result.Invalidate("%s ran low after sending to %d of %d sessions: lower --memory-share", r.Name, sent, m.world.devs)
			break
		}
		if ok, err := sendStep(ctx, fleet[i:i+1], size); !ok {
			m.result.Invalidate("messages stopped arriving after %d of %d sessions", sent, m.world.devs)
			return err
		}
		sent += size
		m.progress(sent, "messages delivered")
	}
	for i := range fleet { // the last receipts
		if ok, err := awaitStep(ctx, fleet[i:i+1], func(s load.Status) bool { return s.Open == 0 || s.Live < m.sizes[i] }); !ok {
			return err
		}
	}
	return nil
}

// sendStep sends the messages of one step, and reports whether they were delivered.
func sendStep(ctx context.Context, step load.Fleet, size int) (bool, error) {
	delivered := func(n int) (bool, error) {
		lost := false
		ok, err := awaitStep(ctx, step, func(s load.Status) bool {
			lost = s.Live < size
			return lost || s.Tally.Delivered >= uint64(n)
		})
		return ok && !lost, err
	}
	for from := 0; from < size; from += sendWave {
		if _, err := step.All(ctx, load.Order{Drive: &load.Drive{Window: 1, Limit: 1, From: from, To: from + sendWave}}); err != nil {
			return false, err
		}
		if ok, err := delivered(from); !ok {
			return false, err
		}
	}
	return delivered(size)
}

func (m *millionRun) progress(n int, what string) {
	r := m.guard.scarcest()
	m.world.env.Printf("%4.0f s  %9s %s; %s at %.0f%%", time.Since(m.began).Seconds(), report.Number(float64(n)), what, r.Name, 100*r.Share())
}

// awaitStep reports whether a condition came true within stepTimeout. Unlike World.wait, it leaves
// the workers running after a timeout.
func awaitStep(ctx context.Context, f load.Fleet, done func(load.Status) bool) (bool, error) {
	for end := time.Now().Add(stepTimeout); time.Now().Before(end); {
		st, err := f.Status(ctx)
		if err != nil || done(st) {
			return err == nil, err
		}
		if err := pass(ctx, poll); err != nil {
			return false, err
		}
	}
	return false, nil
}
