package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Summary is the result in one sentence: what has become of the messages, and the main figure.
func (r *Result) Summary() string {
	t := r.Tally
	afterSetup := t.Accepted - min(t.Accepted, r.SetupMessages)
	var account string
	switch {
	case t.Wrong() > 0:
		return fmt.Sprintf("The run failed: among %s accepted messages there were %s errors, including %d missing, %d duplicated and %d out of order.",
			count(t.Accepted), count(t.Wrong()), t.Missing, t.Duplicates, t.OutOfOrder)
	case r.Incomplete != "":
		why, _, _ := strings.Cut(r.Incomplete, "\n") // further errors may follow
		return fmt.Sprintf("The run ended early, after %s accepted messages: %s.", count(afterSetup), why)
	case t.Refused > 0:
		return fmt.Sprintf("The server refused %s of %s sends permanently.", count(t.Refused), count(t.Sent))
	case t.Accepted == 0:
		account = "No message was sent"
	case afterSetup == 0:
		account = "No message was sent after the setup"
	default:
		account = fmt.Sprintf("All %s messages arrived once and in order", count(afterSetup))
	}

	if r.LostConnections > 0 {
		account += fmt.Sprintf(", although %s connections were lost", count(uint64(r.LostConnections)))
		if len(r.Timeline) > 0 && r.DrainRate == 0 { // in a drain, latency is how long the messages were stored
			worst := slices.MaxFunc(r.Timeline, func(a, b Moment) int { return cmp.Compare(a.P99Ms, b.P99Ms) })
			account += fmt.Sprintf(" (the worst p99 was %s ms, at second %.0f)", Number(worst.P99Ms), worst.At)
		}
	}
	if len(r.Missed) > 0 {
		if !r.Valid {
			return account + ", but the measurements are not valid, and the run missed " + strings.Join(r.Missed, " and ") + "."
		}
		return account + ", but the run missed " + strings.Join(r.Missed, " and ") + "."
	}
	if !r.Valid {
		return account + ", but the measurements are not valid."
	}
	if main := r.mainFigure(); main != "" {
		account += "; " + main
	}
	if s := r.slowestStep(); r.DeliverMs != nil && s.value > 2*r.DeliverMs.P99 {
		account += fmt.Sprintf("; however, in %s the p99 was %s ms", s.step, Number(s.value))
	}
	if len(r.Met) > 0 {
		account += "; the run met " + strings.Join(r.Met, " and ")
	}
	return account + "."
}

func count(n uint64) string { return Number(float64(n)) }

// mainFigures are those of the scenarios whose first figure is not what they are run for.
var mainFigures = map[string]string{
	"idle": "bytesPerSession", "offline": "drainRate", "recover": "recoverSeconds", "join": "moveSeconds",
}

func (r *Result) mainFigure() string {
	if b := r.Beside; b != nil && b.CPURatio > 0 {
		return fmt.Sprintf("the server used %.2f times the CPU of %s", b.CPURatio, b.Binary)
	}
	if c := r.Crash; c.Clients > 0 {
		return fmt.Sprintf("the killed node's %s clients reconnected within %s s, and the other clients' worst one-second p99 was %s ms",
			Number(c.Clients), Number(c.LongestAwaySeconds), Number(c.OthersWorstP99Ms))
	}
	if r.Browsers != nil && r.DeliverMs != nil {
		return fmt.Sprintf("with %s browsers on simulated sockets, the p99 delivery latency was %s ms, and the event loops were busy %.0f%% of the time",
			count(uint64(r.Sessions)), Number(r.DeliverMs.P99), r.Browsers.LoopBusyPercent)
	}
	if r.HighestRate > 0 {
		return fmt.Sprintf("the maximum throughput is %s deliveries per second at a p99 under %s ms", Number(r.HighestRate), Number(r.targetMs()))
	}
	if r.Population != "" && r.DeliverMs != nil {
		text := fmt.Sprintf("the p99 latency at %.0f deliveries per second was %s ms", r.DeliveriesPerSecond, Number(r.DeliverMs.P99))
		if len(r.Phases) > 1 {
			text = "in the last phase of traffic, " + text
		}
		if r.ServerCores > 0 {
			text += fmt.Sprintf(", using %s cores", Number(r.ServerCores))
		}
		return text
	}

	all := Figures(r)
	if len(all) == 0 {
		return ""
	}
	name := mainFigures[r.Scenario]
	if r.OpenLoop != nil && r.Window8 == nil { // the rate is the one that was offered
		name = "deliverMs.p99"
	}
	f := all[max(0, slices.IndexFunc(all, func(f Figure) bool { return f.Name == name }))]
	return f.Label() + ": " + withUnit(f.Value, f.Unit)
}

// Coverage says what the server's figures are of, or "" if there are none.
func (r *Result) Coverage() string {
	switch r.Nodes {
	case 0:
		return ""
	case 1:
		return "Server metrics are from one node."
	}
	return fmt.Sprintf("Server metrics are summed over %d nodes.", r.Nodes)
}
