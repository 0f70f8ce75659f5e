package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/bench/target"
)

// WorkerCommand is the subcommand that starts the binary as a worker, which reads its orders from
// standard input.
const WorkerCommand = "worker"

// NodeCommand is the subcommand that runs a node which accepts simulated sockets.
const NodeCommand = target.SimulatedCommand

// Program describes the running binary.
type Program struct {
	// Binary has the commands serve and `bench worker`.
	Binary      string
	Version     string
	Command     []string // as it was typed
	Descriptors uint64   // that a process may open
	In          io.Reader
	Out, Err    io.Writer
	// Interactive means that In and Err are a terminal.
	Interactive bool
	// Columns returns the width of Err. It is nil unless that is a terminal.
	Columns func() int

	progress io.Writer // during the runs
}

// UsageError means that the command was called incorrectly.
type UsageError struct{ err error }

func (e *UsageError) Error() string { return e.err.Error() }
func (e *UsageError) Unwrap() error { return e.err }

// ErrFailed means that messages were lost, duplicated or reordered. ErrInvalid means that the
// measurement is unreliable.
var (
	ErrFailed  = errors.New("the run FAILED")
	ErrInvalid = errors.New("the run is NOT VALID")
)

// Run is the command: args are what follows `rookery bench`.
func Run(ctx context.Context, p Program, args []string) error {
	if len(args) == 0 || slices.Contains([]string{"help", "-h", "-help", "--help", "--help=all"}, args[0]) {
		listScenarios(p.Out, wantsAll(args))
		return nil
	}
	switch args[0] {
	case WorkerCommand:
		return load.Serve(ctx, p.In, p.Out)
	case "compare":
		return compare(p, args[1:])
	case "merge":
		return merge(p, args[1:])
	}
	s, ok := scenario.Find(args[0])
	if !ok {
		return &UsageError{fmt.Errorf("bench: unknown scenario %q; rookery bench --help all lists them", args[0])}
	}
	o, err := parse(p, s, args[1:])
	if err != nil {
		return err
	}
	p.Command = hideSecrets(p.Command...)
	if o.json == standardOutput {
		o.jsonOut, p.Out = p.Out, p.Err
	}
	takes := o.announce(p, s)
	if err := o.confirm(ctx, p); err != nil {
		return err
	}

	stopHook := func() error { return nil }
	if o.beforeSend {
		var flags []string
		if flags, stopHook, err = scenario.StartHook(); err != nil {
			return fmt.Errorf("bench: %w", err)
		}
		o.serveFlags = append(o.serveFlags, flags...)
	}
	return errors.Join(o.profiled(func() error { return o.measure(ctx, p, s, takes) }), stopHook())
}

// profiled runs f under a profile, where one is wanted.
func (o *options) profiled(f func() error) (err error) {
	if o.profile == "" {
		return f()
	}
	file, err := os.Create(o.profile)
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := pprof.StartCPUProfile(file); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	defer pprof.StopCPUProfile()
	return f()
}

// measure runs a scenario as often as asked, and reports what there is, also after an error.
func (o *options) measure(ctx context.Context, p Program, s scenario.Scenario, takes time.Duration) error {
	switch {
	case o.verbose:
		o.lines, p.Columns = scenario.AllLines, nil
	case p.Columns != nil:
		o.lines = scenario.ShortLines
	default:
		o.lines = scenario.FewLines
	}
	shown := startProgress(p.Err, p.Columns, takes)
	p.progress = shown

	var runs []report.Result
	var ended error // why the runs ended early
	once := o.once
	if o.beside != "" {
		once = o.onceBeside
	}
	for i := 0; i < o.runs && ended == nil; i++ {
		if o.runs > 1 {
			fmt.Fprintf(p.progress, "run %d of %d\n", i+1, o.runs)
		}
		var r *report.Result
		r, ended = once(ctx, p, s)
		// A part of a run would distort the medians of whole ones, but its faults count.
		if r != nil && (r.Incomplete == "" || len(runs) == 0 || r.Failed() != nil) {
			runs = append(runs, *r)
		}
	}
	shown.stop()

	var verdict error
	if ended != nil {
		hint := scenario.Hint(ended.Error())
		if rest, log := target.SplitLog(ended.Error()); log != "" { // the log must not bury the verdict
			fmt.Fprintf(p.Err, "The rest of the node's log:%s\n", log)
			ended = errors.New(rest)
		}
		ended = fmt.Errorf("%w%s", ended, hint)
		verdict = fmt.Errorf("bench %s: %w", s.Name(), ended)
	}
	if len(runs) == 0 {
		return errors.Join(verdict, o.saveFailure(p, s.Name(), ended), o.deleteMade(ctx, p))
	}
	r := report.Median(runs)
	if ended != nil {
		r.Incomplete, r.Valid = ended.Error(), false
	}
	r.Require(o.required)
	return errors.Join(o.save(r), o.deleteMade(ctx, p), o.show(p.Out, r), cmp.Or(verdict, judge(r)))
}

// judge returns every reason for which a whole run must not exit with 0.
func judge(r *report.Result) error {
	errs := []error{soundness(r)}
	for _, why := range r.MissedBecause {
		errs = append(errs, missed(errors.New(why)))
	}
	return errors.Join(errs...)
}

func soundness(r *report.Result) error {
	if err := r.Failed(); err != nil {
		return fmt.Errorf("%w: %w", ErrFailed, err)
	}
	if !r.Valid {
		return fmt.Errorf("%w: %s", ErrInvalid, cmp.Or(r.Incomplete, strings.Join(r.Invalid, "; ")))
	}
	return nil
}

func missed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("a requirement was MISSED: %w", err)
}

// deleteMade deletes the users and groups of the runs, also after an interruption. A second one stops it.
func (o *options) deleteMade(ctx context.Context, p Program) error {
	if len(o.made.Users) == 0 {
		return nil
	}
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), os.Interrupt, syscall.SIGTERM)
	defer stop()
	shown := startWaiting(p.Err, p.Columns, fmt.Sprintf("deleting %d users and %d groups; press Ctrl-C to stop", len(o.made.Users), len(o.made.Groups)))
	defer shown.stop()
	if err := o.given.DeleteGroups(ctx, o.made); err != nil {
		fmt.Fprintln(shown, "note: some groups could not be deleted directly; they are removed with their last member, but their history is kept:", err)
	}
	if err := errors.Join(o.given.DeleteUsers(ctx, o.made), o.given.Close()); err != nil {
		return fmt.Errorf("bench: --delete-users could not delete all users, for example %s: %w", o.made.Users[len(o.made.Users)-1], err)
	}
	return nil
}

// once makes one run: it starts the node, probes the disk, runs the scenario and probes the disk
// again. It may return a result together with an error.
func (o *options) once(ctx context.Context, p Program, s scenario.Scenario) (_ *report.Result, err error) {
	if err := scenario.CheckStart(o.part); err != nil {
		return nil, err
	}
	ctx, died := context.WithCancelCause(ctx)
	defer died(nil)
	n, notes, err := o.node(ctx, p, s, target.SelfConfig{Dir: o.dataParent(), TLS: o.tls, Died: died})
	if err != nil {
		return nil, scenario.Cause(ctx, err)
	}
	defer func() {
		if cause := context.Cause(ctx); errors.Is(cause, target.ErrEnded) { // also if the scenario has not noticed
			err = cause
		}
		err = errors.Join(err, n.Close())
	}()
	if err := o.checkNetwork(ctx, n); err != nil {
		return nil, err
	}
	fs, dir, err := o.fileSystem(n)
	if err != nil {
		return nil, err
	}
	before, err := o.probeDisk(ctx, p, dir)
	if err != nil {
		return nil, scenario.Cause(ctx, err)
	}

	m := machine.Describe()
	replicas, history := n.Storage(ctx)
	var roundTrip time.Duration
	if !n.Own() {
		roundTrip = n.Endpoints[0].RoundTrip(ctx)
	}
	r, err := scenario.Env{
		Node: n, Out: p.progress, Lines: o.lines, Descriptors: int(p.Descriptors), Workers: o.workers,
		Spawn: p.worker, Payload: o.payload.least, PayloadMax: o.payload.most, Sources: o.sources, Part: o.part, RoundTrip: roundTrip,
		AckDelay: o.ackDelay, AckEach: o.ackEach, AtOnce: o.attemptsAtOnce(n, s), Seed: o.seed, Machine: m, Side: o.side,
	}.Run(ctx, s)
	if r == nil {
		return nil, err
	}
	var after *probed
	if err == nil {
		after, err = o.probeDisk(ctx, p, dir)
		err = scenario.Cause(ctx, err)
	}
	diskSync(r, before, after)

	r.Notes = append(notes, r.Notes...)
	r.Command, r.Version, r.Machine, r.FileSystem, r.TLS = p.Command, p.Version, m, fs, n.TLS()
	r.Node = report.Node{Version: n.About.Version, Go: n.About.Go, Own: n.Own(), CheckpointEvery: n.About.CheckpointEvery, Lifted: n.Lifted, Set: hideSecrets(n.Set...), Rates: map[string]float64{}}
	r.Node.Replicas, r.Node.History, r.Node.Local, r.Load = replicas, history, n.Here, o.load
	for name, rate := range n.About.Rates {
		r.Node.Rates[name] = rate.PerSecond
	}
	if slices.ContainsFunc(r.Phases, func(p report.Phase) bool { return p.ServerUnknown == "" }) {
		r.Nodes = 1 + len(n.Others)
	}
	return r, err
}

// atOnceWithinLimits stays below a node's default handshakes-per-address, and is what its default
// accept-rate admits in a second. Ten times as many would time out in its queue.
const atOnceWithinLimits = 200

func isPeak(s scenario.Scenario) bool { return s.Name() == "peak" || s.Name() == "quick" }

func (o *options) attemptsAtOnce(n *target.Node, s scenario.Scenario) int {
	fewSources := o.sources != nil || !n.Endpoints[0].ManySources()
	if !o.atOnceGiven && (isPeak(s) || n.Network != "" || fewSources) {
		return atOnceWithinLimits
	}
	return o.atOnce
}

// node returns the server to measure, and notes about it. own is the start of a temporary node's configuration.
func (o *options) node(ctx context.Context, p Program, s scenario.Scenario, own target.SelfConfig) (n *target.Node, notes []string, err error) {
	if o.self {
		n, err = o.startNode(ctx, p, s, own)
		return n, nil, err
	}

	if n, err = target.Given(ctx, splitList(o.admin), o.credentials, o.pid); err != nil {
		return nil, nil, err
	}
	working, down, err := endpoint.Reach(ctx, o.endpoints)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("--addr %w", err), n.Close())
	}
	n.SetEndpoints(working...)
	if o.given = n; o.deleteUsers {
		n.Remember(o.made)
	}

	for _, err := range down {
		notes = append(notes, fmt.Sprintf("devices will fall back to the next address: %v", err))
	}
	if scenario.SettingsOf(s).TLS && !n.TLS() {
		notes = append(notes, "the devices connect without TLS, which makes a reconnect much cheaper")
	}
	for _, note := range notes {
		fmt.Fprintln(p.progress, "note:", note)
	}
	if n.Uncovered != "" { // each phase notes it too
		fmt.Fprintln(p.progress, "note: server metrics will not be collected, because", n.Uncovered)
	}
	return n, notes, nil
}

func (o *options) startNode(ctx context.Context, p Program, s scenario.Scenario, cfg target.SelfConfig) (*target.Node, error) {
	// Check the file system before starting a node on it.
	if err := o.allowed(cfg.Dir); err != nil {
		return nil, err
	}
	cfg.Binary, cfg.CheckpointEvery, cfg.Extra = cmp.Or(o.binary, p.Binary), o.checkpoints, o.serveFlags
	cfg.Nodes, cfg.Limited = o.nodes, scenario.NeedsLimits(s)
	cfg.Simulated = scenario.SettingsOf(s).Simulated
	cfg.Joinable = scenario.SettingsOf(s).OwnCluster
	if preparer, ok := s.(scenario.DataPreparer); ok {
		var err error
		if cfg.CopyOf, err = preparer.PrepareData(ctx, cfg, p.progress); err != nil {
			return nil, err
		}
	}
	n, err := target.Self(ctx, cfg)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(p.progress, "started a node at %s, process %d\n", n.Endpoints[0].URL(), n.About.PID)
	for _, l := range n.Lifted {
		fmt.Fprintf(p.progress, "  limit overridden: %s\n", l)
	}
	for _, s := range hideSecrets(n.Set...) {
		fmt.Fprintf(p.progress, "  set: %s\n", s)
	}
	return n, nil
}

// worker returns the command of a worker process, which ends with its standard input.
func (p Program) worker() *exec.Cmd {
	cmd := exec.Command(p.Binary, "bench", WorkerCommand)
	cmd.Stderr = p.Err
	return cmd
}
