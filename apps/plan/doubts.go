package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	minutes          = regexp.MustCompile(`^(\d+)\s*[mM]$`)
	pointedThousands = regexp.MustCompile(`^([1-9]\d{0,2}\.\d{3})(\s*[a-zA-Z/]*)$`)
	smallBareNumber  = regexp.MustCompile(`^\d{1,5}(\.\d+)?$`)
)

// misreading says how a flag's valid value is read and what was probably meant, or returns "".
func misreading(name, text string) string {
	text = strings.TrimSpace(text)
	is := func(read, meant string) string {
		return fmt.Sprintf("--%s %s is read as %s; did you mean %s?", name, text, read, meant)
	}

	switch name {
	case "history", "retention":
		if m := minutes.FindStringSubmatch(text); m != nil {
			months, _ := counts.parse(m[1], "") // the flag has taken these digits
			return is(m[1]+" minutes", fmt.Sprintf("%s months, which is %gd", m[1], 30*months))
		}
	case "users", "messages-per-day", "message-bytes", "connections-per-server", "peak", "server-memory", "server-disk", "server-disk-writes", "server-network":
		if m := pointedThousands.FindStringSubmatch(text); m != nil {
			return is(strings.TrimSuffix(strings.TrimRight(m[1], "0"), ".")+m[2], strings.Replace(text, ".", ",", 1))
		}
	}

	if smallBareNumber.MatchString(text) {
		switch name {
		case "server-disk":
			return is(text+" bytes", text+"GB or "+text+"TB")
		case "server-disk-writes":
			return is(text+" bytes per second", text+"MB/s")
		case "server-network":
			return is(text+" bits per second", text+"Mb/s or "+text+"Gb/s")
		}
	}
	return ""
}

// shortestTraffic is the least time, in seconds, in which a phase gives usable costs. It is just under the default of phones.
const shortestTraffic = 9

// fewestBrowsers is the least number of sessions with TLS that take clearly more memory than the rest of their node.
const fewestBrowsers = 200_000

// doubts lists the reasons not to trust the costs of a run.
func (r benchResult) doubts() (all []string) {
	var faults float64
	for _, name := range strings.Fields("missing duplicates outOfOrder phantoms badReceipts unanswered unreceipted corrupt") {
		faults += r.Tally[name]
	}
	switch {
	case faults > 0:
		all = append(all, fmt.Sprintf("the run failed: the message check found %.0f errors", faults))
	case r.Incomplete != "":
		all = append(all, "the run ended early")
	case !r.Valid:
		all = append(all, strings.Join(append([]string{"the benchmark marked it as not valid"}, r.Invalid...), "; "))
	}
	if len(r.Missed) > 0 {
		all = append(all, "the run missed "+strings.Join(r.Missed, " and "))
	}

	for _, p := range r.Phases {
		givesCosts := strings.HasPrefix(p.Name, "mixed") || p.Name == "window 8"
		if givesCosts && (p.Seconds < shortestTraffic || p.Checkpoints == 0) {
			all = append(all, fmt.Sprintf("the run was too short, with %.0f s of traffic and %.0f checkpoints; repeat it with --during 2m", p.Seconds, p.Checkpoints))
			break
		}
	}

	if r.Scenario == "browsers" && r.Sessions < fewestBrowsers {
		all = append(all, fmt.Sprintf("the run had too few sessions to amortise the node's fixed costs, so the memory and CPU estimates are too high; repeat the run with --sessions %d or more", fewestBrowsers))
	}

	hasWarmUp := slices.ContainsFunc(r.Command, func(arg string) bool { return strings.Contains(arg, "-warm") })
	if r.givesMemory() && !hasWarmUp {
		all = append(all, "the measured memory includes the cost of creating the accounts, so the memory estimate is too high; repeat the run with --warm 3m")
	}
	return all
}
