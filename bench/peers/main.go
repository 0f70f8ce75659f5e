// Command peers runs the scenarios of Rookery's benchmark against other messaging servers and
// writes results in the same format. It starts a server with a configuration from conf and a
// temporary data directory, simulates its users, and stops it. run.sh runs it beside rookery bench.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
)

const usage = `Usage:
  peers run --peer NAME --scenario phones|pairs|offline|idle|storm|groups|channel [flags]
  peers table [--html FILE] [SECTION:]LABEL=FILE.json...    compare results side by side
`

// crashing is whether the server is killed once everything is stored.
type crashing uint8

const (
	keptRunning crashing = iota
	killed
)

type options struct {
	peer, scenario       string
	tools                tools
	dir, json            string
	runs, nodes          int
	users, recipients    int
	messages, window     int
	sessions, payload    int
	members, subscribers int
	rate                 float64
	phones               int
	deliveries           float64
	search               bool
	atOnce               int
	seed                 uint64
	warm, during, rest   time.Duration
	open, openRate       float64
	crash                crashing
	closes               closing
	killAfter            time.Duration
	probe                time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	switch command := append(os.Args[1:], ""); command[0] {
	case "run":
		err = run(ctx, os.Args[2:])
	case "table":
		err = table(os.Stdout, os.Args[2:])
	default:
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func parse(args []string) (*options, error) {
	o := &options{}
	fs := flag.NewFlagSet("peers run", flag.ContinueOnError)
	fs.StringVar(&o.peer, "peer", "", "server to measure: nats, jetstream, jetstream-sync, mosquitto, ejabberd")
	fs.StringVar(&o.scenario, "scenario", "pairs", "phones, pairs, offline, idle, storm, groups or channel")
	fs.StringVar(&o.tools.nats, "nats", "nats-server", "path of the NATS server binary")
	fs.StringVar(&o.tools.mosquitto, "mosquitto", "/usr/sbin/mosquitto", "path of the Mosquitto binary")
	fs.StringVar(&o.tools.erl, "erl", "/usr/bin/erl", "command that starts ejabberd")
	fs.StringVar(&o.dir, "dir", os.TempDir(), "parent of the temporary data directory")
	fs.StringVar(&o.json, "json", "", "write the result to this file")
	fs.IntVar(&o.runs, "runs", 1, "number of runs; with more than one, the report shows medians and ranges")
	fs.IntVar(&o.nodes, "nodes", 1, "jetstream-sync: number of servers, 1 or 3, with one replica each; server metrics are summed")
	fs.IntVar(&o.phones, "phones", 10_000, "phones: connected users")
	fs.Float64Var(&o.deliveries, "deliveries", 1500, "phones: deliveries per second to connected users")
	fs.BoolVar(&o.search, "search", true, "phones: find the maximum throughput that keeps the p99 under 100 ms for 30 s")
	fs.IntVar(&o.users, "users", 2000, "pairs: users")
	fs.DurationVar(&o.warm, "warm", 3*time.Second, "phones, pairs, groups, channel: warm-up before each phase")
	fs.DurationVar(&o.during, "during", 20*time.Second, "phones, pairs, groups, channel: duration of each phase")
	fs.Float64Var(&o.open, "open", 0.5, "pairs: rate of the open-loop phase, as a fraction of the throughput with 1 message in flight; 0 skips the phase")
	fs.Float64Var(&o.openRate, "open-rate", 0, "pairs: messages per second in the open-loop phase, instead of --open; the phase is skipped if the server is slower")
	fs.IntVar(&o.recipients, "recipients", 2000, "offline: offline recipients, each with one sender")
	fs.IntVar(&o.messages, "messages", 100, "offline: messages per recipient")
	fs.IntVar(&o.window, "window", 16, "offline: maximum sends in flight per sender")
	closes := fs.String("closes", "receipt", "pairs: the event that completes an in-flight message: receipt, or sent (the server's acknowledgement)")
	kill := fs.Bool("kill", false, "offline: kill -9 the server when all messages are stored, and restart it")
	fs.DurationVar(&o.killAfter, "kill-after", 0, "offline --kill: delay between the last acknowledgement and the kill")
	fs.IntVar(&o.sessions, "sessions", 9500, "idle, storm: connections")
	fs.DurationVar(&o.rest, "rest", 12*time.Second, "idle: idle time before memory is measured")
	fs.IntVar(&o.members, "members", 1000, "groups: members, one of whom sends")
	fs.Float64Var(&o.rate, "rate", 50, "groups: messages per second")
	fs.IntVar(&o.subscribers, "subscribers", 9500, "channel: number of subscribers, not counting the sender")
	fs.IntVar(&o.payload, "payload", 100, "payload size of each message, in bytes")
	fs.IntVar(&o.atOnce, "at-once", 2000, "concurrent connection attempts")
	fs.Uint64Var(&o.seed, "seed", 1, "random seed for the order in which users send")
	fs.DurationVar(&o.probe, "disk-probe", 2*time.Second, "duration of the disk probe before and after the run")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if *kill {
		o.crash = killed
	}
	err := o.validate(fs.Args())
	switch *closes {
	case "receipt":
	case "sent":
		o.closes = atSent
	default:
		err = errors.Join(err, fmt.Errorf("closes: %q is neither receipt nor sent", *closes))
	}
	return o, err
}

func (o *options) validate(rest []string) error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	p, err := findPeer(o.peer)
	check(err == nil, "peer: %w", err)
	check(scenarios()[o.scenario] != nil, "unknown scenario %q", o.scenario)
	check(len(rest) == 0, "unexpected arguments %q", rest)
	check(o.nodes == 1 || o.nodes == 3, "nodes: %d must be 1 or 3", o.nodes)
	check(o.nodes == 1 || p.clusterConfig != "", "nodes: only jetstream-sync runs as a cluster")
	check(o.nodes == 1 || o.crash == keptRunning, "nodes: cannot be combined with --kill")
	check(o.runs >= 1, "runs: %d must be greater than 0", o.runs)
	check(o.users >= 2 && o.users%2 == 0, "users: %d must be a positive even number", o.users)
	check(o.sessions >= 2 && o.sessions%2 == 0, "sessions: %d must be a positive even number", o.sessions)
	check(o.recipients >= 1 && o.messages >= 1 && o.window >= 1, "recipients, messages, window: each must be greater than 0")
	check(o.payload >= keySize && o.payload <= 64<<10, "payload: %d must be between %d and 65536", o.payload, keySize)
	check(o.phones >= 40, "phones: %d must be at least 40", o.phones)
	check(o.deliveries > 0, "deliveries: %g must be greater than 0", o.deliveries)
	check(o.members >= 2, "members: %d must be at least 2", o.members)
	check(o.subscribers >= 1 && o.rate > 0, "subscribers, rate: each must be greater than 0")
	check(o.atOnce >= 1, "at-once: %d must be greater than 0", o.atOnce)
	check(o.during > 0 && o.warm >= 0 && o.rest >= 0 && o.open >= 0 && o.openRate >= 0, "during, warm, rest, open, open-rate: none may be negative")
	return errors.Join(errs...)
}

type scenario func(context.Context, *bench, *report.Result) error

func scenarios() map[string]scenario {
	return map[string]scenario{"phones": phones, "pairs": pairs, "offline": offline, "idle": idle, "storm": storm, "groups": groups, "channel": channel}
}

func run(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	var all []report.Result
	for range o.runs {
		r, err := o.once(ctx)
		if err != nil {
			return err
		}
		all = append(all, *r)
	}
	r := report.Median(all)
	if err := report.Table(os.Stdout, r); err != nil {
		return err
	}
	if o.json != "" {
		data, err := json.MarshalIndent(r, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(o.json, append(data, '\n'), 0o644); err != nil {
			return err
		}
	}
	if !r.Valid {
		return errors.Join(errors.New("the run is not valid"), r.Failed())
	}
	return r.Failed()
}

// once does one run on fresh servers.
func (o *options) once(ctx context.Context) (_ *report.Result, err error) {
	p, err := findPeer(o.peer)
	if err != nil {
		return nil, err
	}
	fs, err := machine.ReadFileSystem(o.dir)
	if err != nil {
		return nil, err
	}
	r := report.New(o.scenario)
	r.Machine, r.FileSystem, r.Command = machine.Describe(), &fs, os.Args
	if fs.Memory {
		r.Invalidate("the data directory is on an in-memory file system, where syncs are free")
	}
	before, err := machine.ProbeDisk(ctx, o.dir, o.probe)
	if err != nil {
		return nil, err
	}
	c, err := startCluster(ctx, p, o.tools, o.dir, o.nodes)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	b := &bench{peer: p, cluster: c, out: os.Stderr, opts: o}
	for _, s := range c {
		b.logf("%s at %s, process %d: %s", p.name, s.address, s.pid(), p.doc)
	}
	err = scenarios()[o.scenario](ctx, b, r)
	if b.fleet != nil {
		b.finish(r)
		err = errors.Join(err, b.fleet.close())
	}
	if err != nil {
		return nil, fmt.Errorf("%s, %s: %w", p.name, o.scenario, err)
	}
	r.Node = report.Node{Version: versionOf(p, o.tools), Go: p.name, Own: true, Set: c[0].settings()}
	if len(c) > 1 {
		r.Node.Set = append(r.Node.Set, threeNodes)
	}
	after, err := machine.ProbeDisk(ctx, o.dir, o.probe)
	if err != nil {
		return nil, err
	}
	both := latency.New()
	both.Add(before)
	both.Add(after)
	r.DiskSyncMs = &report.DiskSync{P50: latency.Millis(both.Quantile(50)), P99: latency.Millis(both.Quantile(99)), Before: before.Quantiles(), After: after.Quantiles()}
	r.Version = strings.TrimSpace("bench/peers " + p.name)
	return r, nil
}
