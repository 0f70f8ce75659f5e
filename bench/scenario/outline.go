package scenario

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/bench/load/people"
	"github.com/rookery-im/rookery/bench/report"
)

// Outline says what one run on so many nodes will do, and estimates its duration. The times
// that no flag gives are rough ones, for two slow cores.
func Outline(s Scenario, fs *flag.FlagSet, nodes int) (what string, takes time.Duration) {
	switch s := s.(type) {
	case *Quick:
		return s.phones.outline(nodes)
	case *Peak:
		return s.phones.outline(nodes)
	case *Phones:
		return s.outline(nodes)
	}

	value := map[string]string{}
	fs.VisitAll(func(f *flag.Flag) { value[f.Name] = f.Value.String() })
	// A flag that the scenario lacks counts as 0.
	warm, _ := time.ParseDuration(value["warm"])
	during, _ := time.ParseDuration(value["during"])
	rest, _ := time.ParseDuration(value["rest"])
	sessions, _ := strconv.Atoi(value["sessions"])

	phases := max(1, usualPhases[s.Name()])
	if what = s.Doc(); sessions > 0 {
		what += fmt.Sprintf(".\nThe run connects %s sessions", report.Number(float64(sessions)))
	}
	return what, times(phases, warm+during) + 4*rest + times(sessions, time.Millisecond) + times(setupMinutes[s.Name()], time.Minute)
}

// With default flags: the phases of the scenarios that have several, and the minutes of work outside phases.
var (
	usualPhases  = map[string]int{"pairs": 4, "groups": 6, "join": 2}
	setupMinutes = map[string]int{"offline": 1, "waiting": 1, "join": 1, "recover": 1, "browsers": 1}
)

func times(n int, each time.Duration) time.Duration { return time.Duration(n) * each }

func (p *Phones) steps() int { return len(strings.Split(p.Chats, ",")) * len(p.Ramp) }

func (p *Phones) outline(nodes int) (what string, takes time.Duration) {
	accounts := max(p.accounts, people.New(p.Users, p.Offline, 0).All)
	steps, phase := p.steps(), p.Warm+p.During+time.Second
	what = fmt.Sprintf("The run creates %s accounts, keeps %s connected,\nand delivers %s messages per second for %v",
		report.Number(float64(accounts)), report.Number(float64(p.Users)), strings.ReplaceAll(rampFlag{p}.String(), ",", ", then "), p.During)
	if p.parts > 0 {
		what += " together with the other parts"
	}
	if steps > 1 {
		what += fmt.Sprintf(" in each of %d steps", steps)
	}
	if p.hasVisits() {
		what += ", while other phones connect and disconnect"
	}

	setup := times(accounts, 200*time.Microsecond) + times(p.Users*(1+3*p.History), time.Millisecond)
	takes = times(min(nodes, 2), setup) + times(steps, phase)
	switch {
	case p.RollingRestart:
		what += ".\nThen it restarts each node"
		takes += times(nodes, 20*time.Second)
	case p.hasVisits() && p.Costs:
		what += ".\nAdditional phases then measure the CPU cost of each operation (--costs=false skips them)"
		takes += 5 * phase
	}
	if p.searches() {
		what += ".\nThen it searches for the maximum throughput (--search=false skips the search)"
		takes += 6*phase + 3*pace.ConfirmFor
	}
	return what, takes
}
