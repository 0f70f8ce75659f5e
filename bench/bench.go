package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/hostile"
	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/relay"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/bench/target"
	"github.com/rookery-im/rookery/internal/adminkey"
)

// WorkerCommand is the subcommand that starts the binary as a worker, which reads its orders from
// standard input.
const WorkerCommand = "worker"

// NodeCommand is the subcommand that runs a node with the flags of serve and also accepts virtual
// connections. It is not a flag of serve, so that no production node enables them by mistake.
const NodeCommand = "node-with-stand-ins"

// Program describes the running binary.
type Program struct {
	// Binary has the commands serve and `bench worker`.
	Binary      string
	Version     string
	Command     []string // as it was typed
	Descriptors uint64   // that a process may open
	In          io.Reader
	Out, Err    io.Writer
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

const usage = `Measure a node.

Usage:
  rookery bench SCENARIO [flags]     rookery bench SCENARIO --help lists them
  rookery bench compare A.json B.json

With --self it starts its own node as a child process. To measure a running
node, use --addr HOST:PORT --admin ADDRESS.

Scenarios:
`

// Run is the command: args are what follows `rookery bench`.
func Run(ctx context.Context, p Program, args []string) error {
	if len(args) == 0 || args[0] == "help" || args[0] == "-h" || args[0] == "--help" {
		fmt.Fprint(p.Out, usage)
		for _, s := range scenario.All() {
			fmt.Fprintf(p.Out, "  %-10s %s\n", s.Name(), s.Doc())
		}
		fmt.Fprint(p.Out, "\nbench/README.md describes the scenarios and common measuring mistakes.\n")
		return nil
	}
	switch args[0] {
	case WorkerCommand:
		return load.Serve(ctx, p.In, p.Out)
	case hostile.Command:
		return hostile.Serve(ctx, p.In, p.Out)
	case relay.Command:
		if len(args) != 3 {
			return &UsageError{errors.New("bench relay: needs an address and a new file; rookery bench floor starts it")}
		}
		return relay.Serve(ctx, args[1], args[2])
	case "compare":
		return compare(p, args[1:])
	}
	s, ok := scenario.Find(args[0])
	if !ok {
		return &UsageError{fmt.Errorf("bench: unknown scenario %q; rookery bench lists them", args[0])}
	}
	o, err := parse(p, s, args[1:])
	if err != nil {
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
	return errors.Join(o.profiled(func() error { return o.measure(ctx, p, s) }), stopHook())
}

// tlsScenarios have the flag --tls.
var tlsScenarios = []string{"idle", "pairs", "phones", "storm"}

// The flags of a node that the bench starts, and of one that is running.
var (
	ownNodeFlags   = []string{"binary", "dir", "checkpoint-every", "serve-flag", "nodes", "tls", "before-send"}
	givenNodeFlags = []string{"addr", "admin", "admin-token-file", "admin-ca", "admin-tls-cert", "pid"}
)

// options are the flags that all scenarios share.
type options struct {
	self        bool
	beforeSend  bool
	tls         bool
	nodes       int
	binary      string
	address     string
	admin       string
	credentials adminkey.Files
	pid         int
	dir         string
	memory      bool
	checkpoints time.Duration
	serveFlags  []string
	json, html  string
	runs        int
	workers     int
	payload     int
	ackDelay    time.Duration
	ackEach     bool
	atOnce      int
	seed        uint64
	probe       time.Duration
	profile     string
}

func parse(p Program, s scenario.Scenario, args []string) (*options, error) {
	settings := scenario.SettingsOf(s)
	o := &options{}
	fs := flag.NewFlagSet("rookery bench "+s.Name(), flag.ContinueOnError)
	fs.SetOutput(p.Err)
	fs.BoolVar(&o.self, "self", false, "start a node for the run, as a child process with an empty data directory")
	if slices.Contains(tlsScenarios, s.Name()) {
		fs.BoolVar(&o.tls, "tls", false, "with --self: devices connect with TLS")
	}
	fs.IntVar(&o.nodes, "nodes", 1, "with --self: cluster size; devices connect round-robin, and server figures are summed over all nodes")
	fs.StringVar(&o.binary, "binary", "", "with --self: the rookery binary that the nodes run (default: this one)")
	fs.StringVar(&o.address, "addr", "127.0.0.1:8080", "the node's client address, as IP:port; those of other nodes may follow, separated by commas")
	fs.StringVar(&o.admin, "admin", "127.0.0.1:9090", "the node's admin address: host:port, https://host:port or the path of its socket file")
	o.credentials.Flags(fs)
	fs.IntVar(&o.pid, "pid", 0, "the node's process id, if it differs from the one that the node reports")
	fs.StringVar(&o.dir, "dir", "", "with --self: parent of the temporary data directory (default: the system's temporary directory)")
	fs.BoolVar(&o.memory, "allow-tmpfs", false, "allow a data directory in memory; the report notes it")
	fs.DurationVar(&o.checkpoints, "checkpoint-every", settings.CheckpointEvery, "with --self: the node's checkpoint interval; its usual default is longer and writes less")
	fs.BoolVar(&o.beforeSend, "before-send", false, "with --self: the node asks a before-send hook in this process, which allows everything")
	fs.Func("serve-flag", "with --self: extra flag for rookery serve, listed in the report; repeatable", func(s string) error {
		if name, _, _ := strings.Cut(strings.TrimLeft(s, "-"), "="); name == "listen" || name == "admin" {
			return errors.New("--self chooses the node's addresses; start the node yourself, and give --addr and --admin")
		}
		o.serveFlags = append(o.serveFlags, s)
		return nil
	})
	fs.StringVar(&o.json, "json", "", "write the result to this file")
	fs.StringVar(&o.html, "html", "", "write a page with charts to this file")
	fs.IntVar(&o.runs, "runs", 1, "number of runs; with several, figures are medians with their spread")
	fs.IntVar(&o.workers, "workers", 0, "processes that generate load (0: as few as descriptors allow)")
	fs.IntVar(&o.payload, "payload", 100, "bytes of a message's payload")
	fs.DurationVar(&o.ackDelay, "ack-delay", 50*time.Millisecond, "how long a device delays an ack to batch it (20 times as long for receipts), as the Go SDK does")
	fs.BoolVar(&o.ackEach, "ack-each", false, "ack every message by itself, at once")
	fs.IntVar(&o.atOnce, "at-once", 2000, "concurrent connection attempts")
	fs.Uint64Var(&o.seed, "seed", 1, "random seed for the order in which users send")
	fs.StringVar(&o.profile, "client-profile", "", "write a CPU profile of this process, which generates the load unless there are several workers, to this file")
	fs.DurationVar(&o.probe, "disk-probe", 2*time.Second, "how long the disk is probed before and after")
	s.Flags(fs)
	fs.Usage = func() {
		fmt.Fprintf(p.Err, "rookery bench %s: %s\n\n", s.Name(), s.Doc())
		fs.PrintDefaults()
	}
	if err := fs.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return nil, err
		}
		return nil, &UsageError{err}
	}
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	settings = scenario.SettingsOf(s) // they may depend on its flags
	o.serveFlags = slices.Concat(settings.ServeFlags, o.serveFlags)
	o.self = o.self || settings.OwnCluster || settings.Relay
	check(fs.NArg() == 0, "unexpected argument %q", fs.Arg(0))
	check(o.runs >= 1 && o.runs <= 99, "runs: %d must be between 1 and 99", o.runs)
	check(o.payload >= 16 && o.payload <= 64<<10, "payload: %d must be between 16 and 65536", o.payload)
	check(o.ackDelay >= 0 && o.ackDelay <= time.Second, "ack-delay: %v must be between 0 and 1s", o.ackDelay)
	check(o.atOnce >= 1, "at-once: %d must be greater than 0", o.atOnce)
	check(o.checkpoints > 0, "checkpoint-every: %v must be greater than 0", o.checkpoints)
	check(hasFolder(o.json), "json: the folder of %s does not exist", o.json)
	check(hasFolder(o.html), "html: the folder of %s does not exist", o.html)
	checkpoints := settings.CheckpointEvery
	fs.Visit(func(f *flag.Flag) {
		if f.Name == "checkpoint-every" {
			checkpoints = o.checkpoints
		}
		own, given := slices.Contains(ownNodeFlags, f.Name), slices.Contains(givenNodeFlags, f.Name)
		switch {
		case settings.Relay && (own || given):
			check(f.Name == "dir", "%s: %s starts its own relay, and measures no node", f.Name, s.Name())
		case own:
			check(o.self, "%s: requires --self", f.Name)
		case given:
			check(!o.self, "%s: cannot be combined with --self", f.Name)
		}
	})
	o.checkpoints = checkpoints
	check(o.nodes >= 1 && o.nodes <= 9, "nodes: %d must be between 1 and 9", o.nodes)
	check(o.nodes == 1 || !scenario.NeedsVirtual(s), "nodes: --stand-in supports only one node")
	check(!o.tls || !scenario.NeedsVirtual(s), "tls: the virtual connections of --stand-in have no TLS")
	errs = append(errs, s.Validate())
	check(o.self || !scenario.NeedsVirtual(s), "stand-in: requires --self")
	if err := errors.Join(errs...); err != nil {
		return nil, &UsageError{err}
	}
	return o, nil
}

// hasFolder reports whether the folder of an output file exists, so that a long run is not lost at its end.
func hasFolder(path string) bool {
	info, err := os.Stat(filepath.Dir(path))
	return path == "" || err == nil && info.IsDir()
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

// measure runs a scenario as often as asked, and reports.
func (o *options) measure(ctx context.Context, p Program, s scenario.Scenario) error {
	var runs []report.Result
	for i := range o.runs {
		if o.runs > 1 {
			fmt.Fprintf(p.Err, "\nrun %d of %d\n", i+1, o.runs)
		}
		r, err := o.once(ctx, p, s)
		if err != nil {
			return fmt.Errorf("bench %s: %w", s.Name(), err)
		}
		runs = append(runs, *r)
	}
	r := report.Median(runs)
	err := report.Table(p.Out, r)
	if o.json != "" {
		err = errors.Join(err, writeJSON(o.json, r))
	}
	if o.html != "" {
		err = errors.Join(err, writeHTML(o.html, r))
	}
	if err != nil {
		return err
	}
	if err := r.Failed(); err != nil {
		return fmt.Errorf("%w: %w", ErrFailed, err)
	}
	if !r.Valid {
		return ErrInvalid
	}
	return nil
}

// once makes one run: it starts the node, probes the disk, runs the scenario and probes the disk
// again.
func (o *options) once(ctx context.Context, p Program, s scenario.Scenario) (_ *report.Result, err error) {
	n, err := o.node(ctx, p, s)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	fs, dir, err := o.fileSystem(n)
	if err != nil {
		return nil, err
	}
	before, err := o.probeDisk(ctx, p, dir)
	if err != nil {
		return nil, err
	}
	m := machine.Describe()
	r, err := s.Run(ctx, &scenario.Env{
		Node: n, Out: p.Err, Descriptors: int(p.Descriptors), Workers: o.workers,
		Spawn: p.worker(ctx), Payload: o.payload, AckDelay: o.ackDelay, AckEach: o.ackEach, AtOnce: o.atOnce, Seed: o.seed, Machine: m,
		StartRelay: func(ctx context.Context) (*target.Node, error) { return target.Relay(ctx, p.Binary, o.dir) },
	})
	if err != nil {
		return nil, err
	}
	after, err := o.probeDisk(ctx, p, dir)
	if err != nil {
		return nil, err
	}
	diskSync(r, before, after)
	if !o.self {
		if p, err := n.Placement(ctx); err != nil {
			return nil, err
		} else if len(p.Members) > 1 {
			r.Note("the cluster has %d nodes: server figures cover only this node, but the messages of all", len(p.Members))
		}
	}
	r.Command, r.Version, r.Machine, r.FileSystem = p.Command, p.Version, m, fs
	r.Node = report.Node{Version: n.About.Version, Go: n.About.Go, Own: n.Own(), CheckpointEvery: n.About.CheckpointEvery, Lifted: n.Lifted, Set: n.Set, Rates: map[string]float64{}}
	for name, rate := range n.About.Rates {
		r.Node.Rates[name] = rate.PerSecond
	}
	return r, nil
}

func (o *options) node(ctx context.Context, p Program, s scenario.Scenario) (*target.Node, error) {
	if !o.self {
		return target.Given(ctx, o.address, o.admin, o.credentials, o.pid)
	}
	dir := o.dir
	if dir == "" {
		dir = os.TempDir()
	}
	// Check the file system before starting a node on it.
	if err := o.allowed(dir); err != nil {
		return nil, err
	}
	if scenario.SettingsOf(s).Relay {
		return target.Relay(ctx, p.Binary, dir)
	}
	cfg := target.SelfConfig{Binary: cmp.Or(o.binary, p.Binary), Dir: dir, CheckpointEvery: o.checkpoints, Extra: o.serveFlags, Nodes: o.nodes, Limited: scenario.NeedsLimits(s), TLS: o.tls}
	if scenario.NeedsVirtual(s) {
		cfg.VirtualCommand = []string{"bench", NodeCommand}
		cfg.Extra = append([]string{"--hibernate-after=" + scenario.HibernateAfter.String()}, cfg.Extra...)
	}
	cfg.Joinable = scenario.SettingsOf(s).OwnCluster
	n, err := target.Self(ctx, cfg)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(p.Err, "started a node at %s, process %d\n", n.Address, n.About.PID)
	for _, l := range n.Lifted {
		fmt.Fprintf(p.Err, "  limit lifted: %s\n", l)
	}
	for _, s := range n.Set {
		fmt.Fprintf(p.Err, "  set: %s\n", s)
	}
	return n, nil
}

// allowed rejects an in-memory file system.
func (o *options) allowed(dir string) error {
	fs, err := machine.ReadFileSystem(dir)
	if err != nil {
		return err
	}
	if fs.Memory && !o.memory {
		return fmt.Errorf("%s is on %s, an in-memory file system where syncs are free; choose another --dir, or pass --allow-tmpfs", dir, fs.Name)
	}
	return nil
}

// fileSystem returns the file system of the node's data, if it is on this machine.
func (o *options) fileSystem(n *target.Node) (*machine.FileSystem, string, error) {
	dir := n.About.Data
	if !n.Here {
		return nil, "", nil
	}
	if _, err := os.Stat(dir); err != nil {
		return nil, "", nil // not for us to see
	}
	if err := o.allowed(dir); err != nil {
		return nil, "", err
	}
	fs, err := machine.ReadFileSystem(dir)
	return &fs, dir, err
}

// quiet is the number of cores that other processes may use without distorting the disk probe.
const quiet = 0.3

// probed is the result of a disk probe and the load of other processes during it.
type probed struct {
	sync *latency.Histogram
	busy float64 // cores, excluding the probe
}

// probeDisk returns nil if probing is off or the directory is unknown.
func (o *options) probeDisk(ctx context.Context, p Program, dir string) (*probed, error) {
	if dir == "" || o.probe <= 0 {
		return nil, nil
	}
	before, err := othersCPU()
	if err != nil {
		return nil, err
	}
	began := time.Now()
	h, err := machine.ProbeDisk(ctx, dir, o.probe)
	if err != nil {
		return nil, err
	}
	after, err := othersCPU()
	if err != nil {
		return nil, err
	}
	seen := &probed{h, max(0, (after-before).Seconds()/time.Since(began).Seconds())}
	fmt.Fprintf(p.Err, "disk: a 4 KiB sync takes %.2f ms (p50), %.2f ms (p99); other processes use %.2f cores\n",
		latency.Millis(h.Quantile(50)), latency.Millis(h.Quantile(99)), seen.busy)
	return seen, nil
}

// othersCPU is the CPU time that all but this process took so far.
func othersCPU() (time.Duration, error) {
	all, err := machine.ReadSystem()
	if err != nil {
		return 0, err
	}
	own, err := machine.ReadProcess(os.Getpid())
	return all.Busy - own.CPU, err
}

// diskSync adds the two probes to the result. It flags a probe on a busy machine, which reads too
// high and would flatter the node.
func diskSync(r *report.Result, before, after *probed) {
	if before == nil || after == nil {
		r.Note("the disk was not probed")
		return
	}
	r.DiskSyncMs = &report.DiskSync{Before: before.sync.Quantiles(), After: after.sync.Quantiles(), BusyCores: max(before.busy, after.busy)}
	both := latency.New()
	both.Add(before.sync)
	both.Add(after.sync)
	r.DiskSyncMs.P50, r.DiskSyncMs.P99 = latency.Millis(both.Quantile(50)), latency.Millis(both.Quantile(99))
	if r.DiskSyncMs.BusyCores > quiet {
		r.Note("other processes used %.2f cores during the disk probe: diskSyncMs may be too high", r.DiskSyncMs.BusyCores)
	}
}

// worker makes commands of worker processes.
func (p Program) worker(ctx context.Context) func() *exec.Cmd {
	return func() *exec.Cmd {
		cmd := exec.CommandContext(ctx, p.Binary, "bench", WorkerCommand)
		cmd.Stderr = p.Err
		return cmd
	}
}

func writeJSON(path string, r *report.Result) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	if err := os.WriteFile(path, append(data, '\n'), 0o644); err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return nil
}

func writeHTML(path string, r *report.Result) error {
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("bench: %w", err)
	}
	return errors.Join(report.HTML(f, r), f.Close())
}

// compare sets two results side by side.
func compare(p Program, args []string) error {
	if len(args) != 2 {
		return &UsageError{errors.New("bench compare: two files are needed: BEFORE.json AFTER.json")}
	}
	var both [2]report.Result
	for i, path := range args {
		data, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("bench compare: %w", err)
		}
		if err := json.Unmarshal(data, &both[i]); err != nil {
			return fmt.Errorf("bench compare: %s: %w", path, err)
		}
		if both[i].Scenario == "" {
			return fmt.Errorf("bench compare: %s names no scenario; give a file that rookery bench --json has written", path)
		}
	}
	return report.Compare(p.Out, &both[0], &both[1])
}
