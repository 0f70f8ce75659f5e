package bench

import (
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/bench/target"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/redact"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// tlsScenarios have the flag --tls.
var tlsScenarios = []string{"browsers", "idle", "pairs", "peak", "phones", "quick", "storm"}

// The flags of a node that the bench starts, and of one that is running.
var (
	ownNodeFlags   = []string{"binary", "beside", "dir", "checkpoint-every", "serve-flag", "nodes", "tls", "before-send"}
	givenNodeFlags = []string{"addr", "ca", "delete-users", "admin", "admin-token-file", "admin-ca", "admin-tls-cert", "pid"}
)

const standardOutput = "-" // as the value of --json

// options are the flags that all scenarios share.
type options struct {
	self        bool
	beforeSend  bool
	tls         bool
	nodes       int
	binary      string
	beside      string
	side        *scenario.Side // of one run, with beside
	address, ca string
	endpoints   []endpoint.Endpoint // from those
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
	payload     payloads
	part        *report.Part // nil unless the run has several parts
	startAt     time.Time
	sources     []netip.Addr
	ackDelay    time.Duration
	ackEach     bool
	atOnce      int
	seed        uint64
	probe       time.Duration
	profile     string
	atOnceGiven bool
	required    []report.Requirement
	deleteUsers bool
	verbose     bool
	lines       scenario.Lines
	jsonOut     io.Writer // with --json -
	adminGiven  bool
	parsed      *flag.FlagSet

	scenarioFlags []string          // the names of the flags that are specific to the scenario
	load          map[string]string // see report.Result

	// What the runs leave for --delete-users.
	given *target.Node
	made  *target.Made
}

// flags returns those of a scenario and those that all share.
func (o *options) flags(s scenario.Scenario) *flag.FlagSet {
	fs := flag.NewFlagSet("rookery bench "+s.Name(), flag.ContinueOnError)
	s.Flags(fs)
	fs.VisitAll(func(f *flag.Flag) { o.scenarioFlags = append(o.scenarioFlags, f.Name) })
	if _, divisible := s.(scenario.Divisible); divisible && !startsOwnNode(s) {
		o.partFlags(fs)
	}
	o.outputFlags(fs)
	settings := scenario.SettingsOf(s)
	fs.BoolVar(&o.self, "self", false, "start a node for the run, as a child process with an empty data directory")
	if slices.Contains(tlsScenarios, s.Name()) {
		fs.BoolVar(&o.tls, "tls", settings.TLS, "with --self: devices connect with TLS")
	}
	fs.IntVar(&o.nodes, "nodes", 1, "with --self: cluster size; devices connect round-robin, and server metrics are summed over all nodes")
	fs.StringVar(&o.binary, "binary", "", "with --self: the rookery binary that the nodes run (default: this one)")
	if slices.Contains(besideScenarios, s.Name()) {
		fs.StringVar(&o.beside, "beside", "", "with --self: run the same load on this rookery `binary` at the same time, and report the ratio of the two binaries' CPU usage")
	}
	fs.StringVar(&o.address, "addr", "127.0.0.1:8080", "the address that clients connect to: HOST:PORT, or an http, https, ws or wss URL; separate several addresses with commas")
	fs.StringVar(&o.ca, "ca", "", "CA certificate file for verifying --addr, used instead of the system's CAs; also enables TLS for a HOST:PORT address")
	fs.BoolVar(&o.deleteUsers, "delete-users", false, "after the run, delete the users and groups that it created")
	fs.StringVar(&o.admin, "admin", "127.0.0.1:9090", "the admin address of each node, separated by commas: host:port, https://host:port or the path of a socket file")
	o.credentials.Flags(fs)
	fs.IntVar(&o.pid, "pid", 0, "the node's process id, if it differs from the one that the node reports")
	fs.StringVar(&o.dir, "dir", "", "with --self: parent of the temporary data directory (default: the system's temporary directory)")
	fs.BoolVar(&o.memory, "allow-tmpfs", false, "allow a data directory on an in-memory file system; the report then includes a note")
	fs.DurationVar(&o.checkpoints, "checkpoint-every", settings.CheckpointEvery, "with --self: checkpoint interval of the node under test. A shorter interval than in production causes more disk writes")
	fs.BoolVar(&o.beforeSend, "before-send", false, "with --self: configure a before-send hook that runs in the benchmark process and allows every message")
	fs.Func("serve-flag", "with --self: extra flag for rookery serve, listed in the report; repeatable", func(s string) error {
		if name, _, _ := strings.Cut(strings.TrimLeft(s, "-"), "="); name == "listen" || name == "admin" {
			return errors.New("--self chooses the node's addresses; start the node yourself, and pass --addr and --admin")
		}
		o.serveFlags = append(o.serveFlags, s)
		return nil
	})
	fs.IntVar(&o.runs, "runs", 1, "number of runs; with more than one, each metric is reported as a median with its range")
	fs.IntVar(&o.workers, "workers", 0, "number of processes that generate load (0: as few as the open file limit allows)")
	o.payload = payloads{100, 100}
	fs.Var(&o.payload, "payload", "payload size in `bytes`, or a range such as 50-4000 for uniformly distributed sizes")
	fs.DurationVar(&o.ackDelay, "ack-delay", 50*time.Millisecond, "how long a device waits to batch its acks, as the Go SDK does; acks of receipts wait 20 times as long")
	fs.BoolVar(&o.ackEach, "ack-each", false, "ack each message immediately, without batching")
	fs.IntVar(&o.atOnce, "at-once", 2000, "maximum concurrent connection attempts. The default is lowered to 200 in the peak and quick scenarios, and in any run that uses simulated sockets, --source-addresses, or an --addr other than IPv4 loopback")
	fs.Uint64Var(&o.seed, "seed", 1, "random seed for the order in which users send")
	fs.StringVar(&o.profile, "client-profile", "", "write a CPU profile of the benchmark process to this file; with several workers, the profile does not cover load generation")
	fs.DurationVar(&o.probe, "disk-probe", 2*time.Second, "how long to measure the disk's fsync latency before and after the run")
	return fs
}

func (o *options) outputFlags(fs *flag.FlagSet) {
	fs.StringVar(&o.json, "json", "", "write the result as JSON to this `file`; use - for standard output")
	fs.StringVar(&o.html, "html", "", "write an HTML report with charts to this `file`")
	requireFlag(fs, &o.required, "exit with code 1 unless a metric in the JSON result meets this `threshold`, such as 'deliverMs.p99<100'; repeatable")
	fs.BoolVar(&o.verbose, "verbose", false, "print progress every second, and the full result tables")
}

func (o *options) checkOutputs() error {
	errs := []error{checkOutput("json", o.json), checkOutput("html", o.html)}
	if o.html == standardOutput {
		errs = append(errs, errors.New("html: only --json can go to standard output; write --html FILE"))
	}
	if o.json != "" && filepath.Clean(o.json) == filepath.Clean(o.html) {
		errs = append(errs, errors.New("html: --html and --json must not be the same file"))
	}
	return errors.Join(errs...)
}

func requireFlag(fs *flag.FlagSet, into *[]report.Requirement, usage string) {
	fs.Func("require", usage, func(text string) error {
		q, err := report.ParseRequirement(text)
		*into = append(*into, q)
		return err
	})
}

func startsOwnNode(s scenario.Scenario) bool {
	settings := scenario.SettingsOf(s)
	return settings.OwnNode || settings.OwnCluster
}

func parse(p Program, s scenario.Scenario, args []string) (*options, error) {
	o := &options{made: new(target.Made)}
	fs := o.flags(s)
	o.parsed = fs
	if err := parseFlags(fs, args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			listFlags(p.Err, fs, s, wantsAll(args))
		}
		return nil, err
	}
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	settings := scenario.SettingsOf(s) // they may depend on its flags
	o.serveFlags = slices.Concat(settings.ServeFlags, o.serveFlags)
	o.self = o.self || startsOwnNode(s)
	check(fs.NArg() == 0, "unexpected argument %q: write a flag as --name VALUE, and a switch as --name or --name=false", hideSecrets(fs.Arg(0))[0])
	check(o.runs >= 1 && o.runs <= 99, "runs: %d must be between 1 and 99", o.runs)
	check(o.ackDelay >= 0 && o.ackDelay <= time.Second, "ack-delay: %v must be between 0 and 1s", o.ackDelay)
	check(o.atOnce >= 1, "at-once: %d must be greater than 0", o.atOnce)
	errs = append(errs, o.payload.check(), o.checkOutputs())
	check(len(splitList(o.admin)) > 0, "admin: needs at least one address")
	check(len(splitList(o.address)) > 0, "addr: needs at least one address")
	checkpoints := settings.CheckpointEvery
	fs.Visit(func(f *flag.Flag) {
		check(!isFlag(fs, f.Value.String()), "--%s needs a value, and %s is a flag: write %s", f.Name, f.Value, rightForm(f))
		if f.Name == "checkpoint-every" {
			checkpoints = o.checkpoints
			check(checkpoints > 0, "checkpoint-every: %v must be greater than 0", checkpoints)
		}
		o.adminGiven = o.adminGiven || f.Name == "admin"
		if f.Name == "connects" && isPeak(s) {
			check(f.Value.String() != "0", "connects: peak needs reconnects; to run without them, use the phones scenario")
		}
		if slices.Contains([]string{"rolling-restart", "restart-one", "kill-one"}, f.Name) && f.Value.String() == "true" {
			check(o.self && o.nodes >= 3 && o.beside == "", "%s: requires --self and --nodes 3 or more, without --beside", f.Name)
		}
		if f.Name == "beside" {
			errs = append(errs, checkBeside(o.beside))
		}
		o.atOnceGiven = o.atOnceGiven || f.Name == "at-once"
		own, given := slices.Contains(ownNodeFlags, f.Name), slices.Contains(givenNodeFlags, f.Name)
		switch {
		case own:
			check(o.self, "%s: requires --self", f.Name)
		case given && startsOwnNode(s):
			check(false, "%s: %s starts its own node; to measure a running node, use rookery bench peak", f.Name, s.Name())
		case given:
			check(!o.self, "%s: cannot be combined with --self", f.Name)
		}
	})
	o.checkpoints = checkpoints
	check(o.nodes >= 1 && o.nodes <= 9, "nodes: %d must be between 1 and 9", o.nodes)
	check(o.pid == 0 || len(splitList(o.admin)) <= 1, "pid: cannot be combined with several admin addresses")
	errs = append(errs, s.Validate(), o.parseEndpoints())
	check(o.self || scenario.SettingsOf(s).Simulated == 0, "stand-in: requires --self")
	if err := errors.Join(errs...); err != nil {
		return nil, &UsageError{err}
	}
	o.load = o.describeLoad(fs)
	if err := o.divide(s); err != nil {
		return nil, &UsageError{err}
	}
	return o, nil
}

var trailingURL = regexp.MustCompile(`(?s)\w+://.*`)

// addressFlag matches the start of an --addr or --admin argument.
var addressFlag = regexp.MustCompile(`^--?(addr|admin)(=|$)`)

// hideSecrets returns the arguments with secrets redacted, for a report. An --addr or --admin value can contain a
// secret only in a URL's password, query or fragment. A value without these is left unchanged, so that the command can
// be run again.
func hideSecrets(args ...string) (shown []string) {
	for i, arg := range args {
		isAddresses := addressFlag.MatchString(arg) || i > 0 && addressFlag.MatchString(args[i-1]) && !strings.Contains(args[i-1], "=")
		if !isAddresses || strings.ContainsAny(arg, "@?#") {
			arg = trailingURL.ReplaceAllStringFunc(arg, redact.URL)
		}
		shown = append(shown, arg)
	}
	return shown
}

// isFlag reports whether a text names a flag, as a value does if the real one was forgotten.
func isFlag(fs *flag.FlagSet, text string) bool {
	name, _, _ := strings.Cut(strings.TrimLeft(text, "-"), "=")
	return strings.HasPrefix(text, "-") && fs.Lookup(name) != nil
}

// addressesMax bounds --addr.
const addressesMax = 1000

func (o *options) parseEndpoints() (err error) {
	var ca []byte
	if o.ca != "" {
		if ca, err = plaintext.ReadPEM(o.ca); err != nil {
			return fmt.Errorf("ca: %w", err)
		}
		if !x509.NewCertPool().AppendCertsFromPEM(ca) {
			return fmt.Errorf("ca: %s contains no certificate", o.ca)
		}
	}
	for _, address := range splitList(o.address) {
		e, err := endpoint.Parse(address, ca)
		if err != nil {
			return fmt.Errorf("addr: %w", err)
		}
		if o.endpoints = append(o.endpoints, e); len(o.endpoints) > addressesMax {
			return fmt.Errorf("addr: there are more than %d addresses", addressesMax)
		}
	}
	return nil
}

// splitList splits at commas, and ignores empty items and the space around an item.
func splitList(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = plaintext.Trim(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// checkOutput checks that a flag's file can be written, so that a long run is not lost at its end.
// It leaves the file as it is.
func checkOutput(name, path string) error {
	if path == "" || path == standardOutput {
		return nil
	}
	info, err := os.Stat(path)
	var file *os.File
	switch {
	case err != nil:
		if file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644); err == nil {
			err = errors.Join(file.Close(), os.Remove(path))
		}
	case info.Mode().IsRegular(), info.IsDir(): // the reader of a pipe would take the close for the end
		if file, err = os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			err = file.Close()
		}
	}

	switch {
	case err == nil, errors.Is(err, os.ErrExist): // a link to a file that does not exist yet
		return nil
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s: the directory of %s does not exist", name, path)
	}
	return fmt.Errorf("%s: %w", name, err)
}
