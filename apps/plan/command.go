package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/flaghelp"
)

const (
	// peakFactor is the default peak, as a multiple of the day's mean rate.
	peakFactor = 3
	// messagesPerUser is the default number of messages that a user sends in a day.
	messagesPerUser = 50
)

// flagInError matches the one hyphen with which the errors of package flag write a flag.
var flagInError = regexp.MustCompile(`(for flag |not defined: |needs an argument: )-`)

// Run is `rookery plan`. Its errors are faults of the arguments, or flag.ErrHelp.
func Run(args []string, out io.Writer) error {
	var l load
	c := builtIn()
	flags := flag.NewFlagSet("rookery plan", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	add := func(name, initial, usage string, set func(string) error) {
		if initial != "" {
			usage += " (default " + initial + ")"
			_ = set(initial) // a test runs the defaults
		}
		flags.Func(name, usage, func(text string) error {
			if warning := misreading(name, text); warning != "" {
				c.warnings = append(c.warnings, warning)
			}
			return set(text)
		})
	}
	number := func(to *float64, u units, name, initial, usage string) {
		add(name, initial, usage, func(text string) (err error) {
			*to, err = u.parse(text, cmp.Or(initial, "50k"))
			return err
		})
	}
	number(&l.users, counts, "users", "2B", "registered users")
	number(&l.messagesPerDay, counts, "messages-per-day", "", "total messages per day, counting a group message once per recipient (default 50 per user)")
	number(&l.messageBytes, sizes, "message-bytes", "100", "mean size of a payload")
	add("retention", "30d", "how long an undelivered message stays queued", func(text string) (err error) { l.retention, err = parseRetention(text); return err })
	add("history", "off", "how long delivered messages are kept (the server's history setting)", func(text string) (err error) { l.history, err = parseHistory(text); return err })
	number(&l.connectionsPerServer, counts, "connections-per-server", "10M", "maximum connections per server")
	number(&l.peak, counts, "peak", "", "messages per second at the peak (default three times the mean)")
	add("latency", "20ms", "time from sending a message to its delivery", func(text string) (err error) {
		if l.latency, err = time.ParseDuration(text); err != nil || l.latency <= 0 {
			return errors.New("must be a positive duration, such as 20ms")
		}
		return nil
	})
	number(&l.online, shares, "online", "100%", "connected devices at the peak, as a percentage of the number of users")
	add("waiting", "5%", "percentage of messages that stay queued for the full retention period; the rest are deleted on delivery", func(text string) (err error) {
		l.waiting, err = parseShare(text)
		return err
	})
	number(&l.cores, counts, "server-cores", "16", "CPU cores of one server; the estimate assumes that all cores are usable")
	number(&l.memory, sizes, "server-memory", "64GiB", "memory of one server")
	number(&l.disk, sizes, "server-disk", "2TB", "disk space of one server")
	number(&l.diskWrites, sizes, "server-disk-writes", "200MB/s", "write rate of one server's disk")
	number(&l.network, bits, "server-network", "10Gb/s", "outgoing bandwidth of one server")
	var results []benchResult
	flags.Func("bench", "base the estimate on the costs in this JSON result `file`; repeatable. The file must come from one of these benchmark scenarios: \"peak\", \"phones\", \"pairs\", \"browsers\", \"idle\" or \"waiting\"", func(path string) error {
		r, err := readResult(path)
		results = append(results, r)
		return err
	})
	asJSON := flags.Bool("json", false, "print JSON")
	verbose := flags.Bool("verbose", false, "also print the back-of-the-envelope server count for the peak rate")

	err := flags.Parse(args)
	c.takeBest(results)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(out, "Usage: rookery plan [flags]\n\nEstimates how many servers a deployment needs. Numbers may be written as 2000000, 2,000,000, 2e6, 2M or \"2 million\".\n\n")
		flaghelp.Print(out, flags)
		return err
	case err != nil:
		return fmt.Errorf("%s (rookery plan --help lists the flags)", flagInError.ReplaceAllString(err.Error(), "$1--"))
	case flags.NArg() > 0:
		return fmt.Errorf("plan takes only flags, and got %q; quote a value that has a space", flags.Arg(0))
	case l.online > limits.Devices:
		return fmt.Errorf("--online: a user has at most %d devices; for a percentage of the users, write %g%%", limits.Devices, l.online)
	case l.waiting > 1:
		return errors.New("--waiting: must be at most 100%")
	case l.memory*headroom <= c.nodeBytes:
		return fmt.Errorf("--server-memory: must be more than %s, for the node itself and its headroom; include a unit, as in 64GiB", short(c.nodeBytes/headroom, "B"))
	}
	if l.messagesPerDay == 0 { // the flag takes no 0
		l.messagesPerDay = messagesPerUser * l.users
	}
	if l.peak == 0 {
		l.peak = peakFactor * l.messagesPerDay / day.Seconds()
	}
	r := compute(l, c)
	if *asJSON {
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(r)
	}
	return printResult(out, l, r, *verbose)
}

// printLoad repeats the flags as they were understood, with their defaults.
func printLoad(w io.Writer, l load) {
	fmt.Fprintln(w, "Workload (including default values):")
	fmt.Fprintf(w, "  users\t%s, with %s connected at the peak\n", short(l.users, "users"), short(l.sessions(), "sessions"))
	fmt.Fprintf(w, "  messages\t%s per day, of %s each\n", short(l.messagesPerDay, "messages"), short(l.messageBytes, "B"))
	fmt.Fprintf(w, "  peak\t%s per second\n", short(l.peak, "messages"))
	fmt.Fprintf(w, "  queued\t%.3g%% of the messages, for %s\n", 100*l.waiting, period(l.retention))
	fmt.Fprintf(w, "  history\t%s\n", period(l.history))
	fmt.Fprintf(w, "  each server\t%s, %s of memory, up to %s,\n", short(l.cores, "cores"), short(l.memory, "B"), short(l.connectionsPerServer, "sessions"))
	fmt.Fprintf(w, "  \t%s of disk, %s of disk writes, %s of network bandwidth\n\n", short(l.disk, "B"), short(l.diskWrites, "B/s"), short(l.network, "b/s"))
}

func printResult(out io.Writer, l load, r Result, verbose bool) error {
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	printLoad(w, l)
	if len(r.Warnings) > 0 {
		fmt.Fprintf(w, "Warning: %s\n\n", strings.Join(r.Warnings, "\nWarning: "))
	}

	m := r.Measured
	fmt.Fprintf(w, "Estimate from measured costs, with %d replicas: %d servers, limited by %s\n", replicas, m.Servers, m.LimitedBy)
	fmt.Fprintf(w, "  resource\trequired\tservers\n")
	for _, resource := range m.Resources {
		fmt.Fprintf(w, "  %s\t%s\t%d\n", resource.Name, short(resource.Need, resource.Unit), resource.Servers)
	}
	fmt.Fprintf(w, "Requirements are totals for the cluster. Each server is sized for %.0f%% utilisation.\n", 100*headroom)
	if m.HistoryBytes > 0 {
		fmt.Fprintf(w, "History takes %s of the disk space.\n", short(m.HistoryBytes, "B"))
	}

	fmt.Fprintln(w)
	for _, source := range m.Sources {
		fmt.Fprintf(w, "Costs: %s\n", source)
	}
	for _, assumption := range m.Assumptions {
		fmt.Fprintln(w, assumption)
	}
	fmt.Fprintln(w, "This extrapolates from one machine, and counts a group message once for each recipient; see docs/operators/capacity.md.")

	fmt.Fprintf(w, "\nFor comparison, a back-of-the-envelope estimate (one copy of each payload, all users connected, no overhead):\n")
	fmt.Fprintf(w, "  storage per day\t%s\n", short(r.StoragePerDayBytes, "B"))
	fmt.Fprintf(w, "  storage\t%s\n", short(r.StorageBytes, "B"))
	fmt.Fprintf(w, "  bandwidth\t%s\n", short(r.BandwidthBitsPerSecond, "b/s"))
	fmt.Fprintf(w, "  servers\t%d\n", r.Servers)
	if verbose {
		fmt.Fprintf(w, "  servers for the peak\t%d, for %s per second at %v each\n", r.PeakServers, short(l.peak, "messages"), l.latency)
	} else {
		fmt.Fprintln(w, "--verbose adds a back-of-the-envelope server count at the peak rate.")
	}
	return w.Flush()
}
