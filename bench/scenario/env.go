package scenario

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os/exec"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/ledger"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Env is what a scenario runs in.
type Env struct {
	Node *target.Node
	// Out takes progress, in lines.
	Out   io.Writer
	Lines Lines
	// Descriptors is the limit per process. Workers, if not 0, forces the number of load-generating
	// processes.
	Descriptors, Workers int
	// Spawn returns the command for another process that runs load.Serve. If nil, one worker must
	// suffice.
	Spawn func() *exec.Cmd
	// Payload, PayloadMax and Sources have the same meaning as in load.Setup.
	Payload, PayloadMax int
	Sources             []netip.Addr
	// RoundTrip is the round-trip time to the servers, if it was measured.
	RoundTrip time.Duration
	// Part is set if this is one of several generators.
	Part *report.Part
	// AckDelay and AckEach are how devices ack, see load.Setup.
	AckDelay time.Duration
	AckEach  bool
	// AtOnce bounds the handshakes under way.
	AtOnce int
	Seed   uint64
	// Machine that all of this runs on.
	Machine machine.Machine
	// Side is set if another binary runs the same scenario at the same time. Both runs then share the
	// scenario, so it must not change its own fields.
	Side *Side

	// unobserved, if set, is why samples leave out the counters of the server.
	unobserved string
	// nextTurn is the scheduled start of this part's next phase.
	nextTurn time.Time
	// What Run keeps for the case that the scenario ends early.
	result    *report.Result
	timeline  *timeline
	unaudited load.Status // of the worlds that were closed without Finish
}

// probeEvery is how often the probe pings.
const probeEvery = 5 * time.Millisecond

// reserved descriptors of a worker: pipes, epoll, its files.
const reserved = 256

// Printf prints a line of progress.
func (e *Env) Printf(format string, args ...any) { fmt.Fprintf(e.Out, format+"\n", args...) }

// Pattern is which users of a cohort send to which.
type Pattern uint8

const (
	// Both: users 2i and 2i+1 send to each other.
	Both Pattern = iota
	// OneWay: the first half sends to the second, one to one.
	OneWay
	// InGroups: each run of Cohort.Members users is a group, to which the first of them sends.
	InGroups
	// InChannels: the same with channels, to which the other users subscribe.
	InChannels
)

// Cohort is a set of users that behave alike.
type Cohort struct {
	Users, Devices int
	Pattern        Pattern
	Members        int // of each group, with InGroups and InChannels
}

// World holds the users of a run and the workers that simulate them.
type World struct {
	env    *Env
	fleet  load.Fleet
	groups []Cohort
	spans  [][]load.Span // by worker and cohort: users
	flows  [][]load.Span // the same: flows
	total  int           // flows of all
	devs   int
	rate   float64 // of sends, as welcome states it

	unsettled  bool // the last phase has left its messages open
	openBefore int  // messages that were open before them
	finished   bool
}

// ConnKind selects the kind of connections.
type ConnKind uint8

const (
	// Sockets: each connection is a real socket.
	Sockets ConnKind = iota
	// Simulated: only the probes keep real sockets.
	Simulated
)

// probes are the devices that ping: enough to be on several connections, and in
// several shards.
const probes = 4

// Build creates the users, starts the workers and assigns the users to them.
func (e *Env) Build(ctx context.Context, c ConnKind, groups ...Cohort) (*World, error) {
	w := &World{env: e, groups: groups}
	for _, g := range groups {
		w.devs += g.Users * g.Devices
	}
	if c == Sockets {
		if err := e.checkRoom(w.devs+probes, 0); err != nil {
			return nil, err
		}
	}
	begin := time.Now()
	prefix, run, err := newRun()
	if err != nil {
		return nil, err
	}
	made := make([][]target.User, len(groups))
	for i, g := range groups {
		if made[i], err = e.Node.MakeUsers(ctx, fmt.Sprintf("%s%c", prefix, 'a'+i), g.Users, g.Devices, func(int) {}); err != nil {
			return nil, err
		}
	}
	watch, err := e.Node.MakeUsers(ctx, prefix+"probe", probes, 1, func(int) {})
	if err != nil {
		return nil, err
	}
	e.Printf("%d devices created in %.1f s", w.devs, time.Since(begin).Seconds())
	setups, err := w.setups(c, made)
	if err != nil {
		return nil, err
	}
	for i := range setups {
		if err := e.createGroups(ctx, &setups[i]); err != nil {
			return nil, err
		}
	}
	last := &setups[len(setups)-1]
	last.ProbeEvery = probeEvery
	for _, u := range watch {
		last.Probes = append(last.Probes, load.Device(u.Devices[0]))
	}
	if err := w.startWorkers(ctx, run, setups); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// startWorkers starts a worker for each setup, to which it adds the parameters that all scenarios have.
// The caller closes w, also after an error.
func (w *World) startWorkers(ctx context.Context, run ledger.Run, setups []load.Setup) (err error) {
	e := w.env
	for i := range setups {
		s := &setups[i]
		s.Targets, s.Sources, s.Run = e.Node.Addresses(), e.Sources, run
		s.Payload, s.PayloadMax = e.Payload, e.PayloadMax
		s.LeadersChange = !e.Node.Own() || len(e.Node.Others) > 0
		s.AckDelay, s.AckEach = e.AckDelay, e.AckEach
		s.Seed, s.Subnet = e.Seed+uint64(i), byte(1+i)
	}

	if w.fleet, err = e.start(ctx, len(setups)); err != nil {
		return err
	}
	_, err = w.fleet.Each(ctx, func(i int) load.Order { return load.Order{Setup: &setups[i]} })
	return err
}

// setups assigns users to workers. A worker with all the simulated sockets has a large heap and
// is busy, so the probes then run in another worker and measure only the node.
func (w *World) setups(c ConnKind, made [][]target.User) ([]load.Setup, error) {
	if c == Simulated {
		setups := append(w.divide(made, 1), load.Setup{})
		setups[0].Network = w.env.Node.Network
		w.spans = append(w.spans, make([]load.Span, len(w.groups)))
		w.flows = append(w.flows, make([]load.Span, len(w.groups)))
		return setups, nil
	}
	n, err := w.env.workers(w.devs)
	if err != nil {
		return nil, err
	}
	return w.divide(made, n), nil
}

// newRun gives names and ids that no other run has.
func newRun() (string, ledger.Run, error) {
	var b [4]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", ledger.Run{}, fmt.Errorf("scenario: %w", err)
	}
	n := binary.BigEndian.Uint32(b[:])
	return fmt.Sprintf("bench-%08x-", n), ledger.Run{Start: uint64(time.Now().UnixMilli()), Tag: uint16(n & 0xfff)}, nil
}

// workersMax limits the number of worker processes of one generator.
const workersMax = 200

// descriptorsFor returns the lowest file descriptor limit at which Env.workers assigns that many connections to one worker.
func descriptorsFor(connections int) int { return connections + min(connections, reserved) }

// workers is how many are needed.
func (e *Env) workers(devices int) (int, error) {
	n := max(e.Workers, 1)
	if room := max(e.Descriptors-reserved, e.Descriptors/2); room > 0 {
		n = max(n, (devices+probes+room-1)/room)
	}
	if n > 1 && e.Spawn == nil {
		return 0, fmt.Errorf("scenario: %d devices need %d processes, but worker processes cannot be started", devices, n)
	}
	if e.Workers > workersMax {
		return 0, fmt.Errorf("workers: %d must be at most %d", e.Workers, workersMax)
	}
	if n > workersMax {
		needed := descriptorsFor((devices + probes + workersMax - 1) / workersMax)
		return 0, fmt.Errorf("%d devices in %d processes need a limit of %d open files, and the limit is %d: raise ulimit -n", devices, workersMax, needed, e.Descriptors)
	}
	return n, nil
}

// divide splits every cohort among the workers and keeps conversation partners together.
func (w *World) divide(made [][]target.User, n int) []load.Setup {
	setups := make([]load.Setup, n)
	w.spans, w.flows = make([][]load.Span, n), make([][]load.Span, n)
	for i := range setups {
		s := &setups[i]
		s.FirstFlow = uint32(w.total)
		for k, g := range w.groups {
			pairs := g.Users / 2
			from, to := pairs*i/n, pairs*(i+1)/n
			at, flow := len(s.Users), len(s.Flows)
			switch g.Pattern {
			case InGroups, InChannels: // Groups.Run allows only one worker
				addGroups(s, made[k], g)
			case Both:
				s.Users = appendUsers(s.Users, made[k][2*from:2*to])
				for u := at; u < len(s.Users); u += 2 {
					s.Flows = append(s.Flows, load.Flow{User: u, To: u + 1}, load.Flow{User: u + 1, To: u})
				}
			case OneWay:
				s.Users = appendUsers(s.Users, made[k][from:to])
				s.Users = appendUsers(s.Users, made[k][pairs+from:pairs+to])
				for u := range to - from {
					s.Flows = append(s.Flows, load.Flow{User: at + u, To: at + to - from + u})
				}
			}
			w.spans[i] = append(w.spans[i], load.Span{From: at, To: len(s.Users)})
			w.flows[i] = append(w.flows[i], load.Span{From: flow, To: len(s.Flows)})
		}
		w.total += len(s.Flows)
	}
	return setups
}

func appendUsers(dst []load.User, users []target.User) []load.User {
	for _, u := range users {
		user := load.User{Name: u.Name}
		for _, d := range u.Devices {
			user.Devices = append(user.Devices, load.Device(d))
		}
		dst = append(dst, user)
	}
	return dst
}

// start starts the workers: one in this process, several in their own. Each of two sides needs a
// process too, for its own descriptors and its own count of CPU.
func (e *Env) start(ctx context.Context, n int) (load.Fleet, error) {
	var f load.Fleet
	if n == 1 && e.Side == nil {
		worker, err := load.StartLocal(ctx)
		if err != nil {
			return nil, err
		}
		return append(f, worker), nil
	}
	for len(f) < n {
		worker, err := load.StartRemote(e.Spawn())
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		f = append(f, worker)
	}
	if n > 1 {
		e.Printf("%d processes generate the load", n)
	}
	return f, nil
}

// Close ends the workers.
func (w *World) Close() error {
	w.env.timeline.leave(w)
	if !w.finished {
		ctx, cancel := context.WithTimeout(context.Background(), salvageWithin)
		defer cancel()
		if st, err := w.fleet.Status(ctx); err == nil { // a worker may have ended
			w.env.unaudited = load.Sum([]load.Reply{{Status: w.env.unaudited}, {Status: st}})
		}
	}
	return w.fleet.Close()
}
