package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Hardware returns lines that describe the machines on which the generators and the nodes ran.
func (r *Result) Hardware() (lines []string) {
	generator := "the load generator"
	for _, g := range r.Generators {
		generator = r.Generators[0].Part.String()
		lines = append(lines, fmt.Sprintf("Load generator, %s: %s", g.Part, g.Machine))
	}
	if len(lines) == 0 {
		lines = append(lines, "Load generator: "+r.Machine.String())
	}
	if r.Node.Own || r.Node.Local {
		return append(lines, "Nodes: on the machine of "+generator)
	}
	return append(lines, "Nodes: on other machines or in containers, whose hardware the bench cannot see")
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// shellCommand returns a command line, quoted for a POSIX shell.
func shellCommand(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		if words[i] = arg; !plainWord.MatchString(arg) {
			words[i] = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// nodeRows returns a table of each node's usage during the phase in which the bottleneck was found. The first row is
// the header. A generator gets a row too if it is the bottleneck.
func (r *Result) nodeRows() (rows [][]string) {
	for _, p := range r.Phases {
		if r.Bottleneck != nil && p.Name == r.Bottleneck.Phase && len(p.Nodes) > 0 {
			rows = p.usageRows(r.Bottleneck.Node)
		}
	}
	return rows
}

func (p *Phase) usageRows(bottleneck string) [][]string {
	const otherCoresColumn = 4
	rows := [][]string{{
		p.Name, "cores used", "core limit", "threads waiting for CPU", "cores of other processes", "busiest event loop", "log syncing", "mean sync time", "longest round trip",
	}}
	for _, u := range p.Nodes {
		longest := 0.0
		for _, ms := range u.RoundTripsMs {
			longest = max(longest, ms)
		}
		rows = append(rows, []string{
			u.Node, Number(u.Cores), Number(u.CoreLimit), Number(u.CoreWait), Number(p.OtherCores),
			percent(u.LoopBusy), percent(u.LogSyncing), withUnit(u.SyncMs, "ms"), withUnit(longest, "ms"),
		})
	}
	for i, u := range p.Generators {
		if u.Name == bottleneck {
			rows = append(rows, []string{
				u.Name, Number(u.Cores), Number(u.CoreLimit), Number(u.CoreWait), unlessZero(p.otherCoresOfGenerator(i), ""),
				percent(u.LoopBusy), "", "", unlessZero(u.RoundTripMs, "ms"),
			})
		}
	}

	if p.OtherCores == 0 { // OtherCores is unknown for nodes on other machines
		for i := range rows {
			rows[i] = slices.Delete(rows[i], otherCoresColumn, otherCoresColumn+1)
		}
	}
	return rows
}

// unlessZero formats a metric for which 0 means "not measured".
func unlessZero(v float64, unit string) string {
	if v == 0 {
		return ""
	}
	return withUnit(v, unit)
}
