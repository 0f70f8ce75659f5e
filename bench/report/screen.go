package report

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
)

// What fits on one screen.
const screenFigures, screenSteps, screenNotes = 8, 8, 5

// trafficFigures are what a reader of quick, peak or phones wants first.
var trafficFigures = strings.Fields(`beside.cpuRatio highestRate restart.seconds restart.worstP99Ms deliveriesPerSecond deliverMs.p50 deliverMs.p99
	visitsPerSecond visitMs.p99 serverCores residentBytes mixed.deliveryMicros direct.deliveryMicros sentMs.p99`)

// browsersFigures are what a reader of browsers wants first.
var browsersFigures = strings.Fields(`crash.clients crash.medianAwaySeconds crash.longestAwaySeconds crash.mostShares crash.othersWorstP99Ms
	restart.movedPerSecond restart.worstP99Ms deliverMs.p99 browsers.refusedSends browsers.loopBusy
	browsers.mostBytesPerSession browsers.stayersLongestWaitMs browsers.stayersShedSends`)

var detail = regexp.MustCompile(`\.(p95|p999|p9999)$|^(clientCpu|resident\.|diskSync|window1\.)`)

// Screen writes the main figures in words, and the verdict last. Table has the rest.
func Screen(w io.Writer, r *Result) error {
	var b strings.Builder
	b.WriteString("\n")
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	writeSteps(t, r)
	for _, f := range r.headline() {
		fmt.Fprintf(t, "  %s\t%s", f.Label(), withUnit(f.Value, f.Unit))
		if s, ok := r.Spread[f.Name]; ok {
			fmt.Fprintf(t, " (%s to %s)", withUnit(s[0], f.Unit), withUnit(s[1], f.Unit))
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // into a string
	if len(r.Attacks) > 0 {
		attacks(&b, r.Attacks)
	}

	b.WriteString("\n")
	if r.FileSystem != nil && r.FileSystem.Memory {
		fmt.Fprintln(&b, "note: the data was in memory, not on a disk")
	}
	notes := slices.Concat(r.Problems, r.Notes)
	for _, note := range notes[:min(len(notes), screenNotes)] {
		fmt.Fprintln(&b, "note:", note)
	}
	if len(notes) > screenNotes {
		fmt.Fprintf(&b, "These are %d of %d notes.\n", screenNotes, len(notes))
	}
	fmt.Fprintf(&b, "%s\n--verbose, --html and --json give every figure and note.\n\n%s\n", r.Coverage(), r.Summary())
	_, err := io.WriteString(w, b.String())
	return err
}

// writeSteps lists the steps of a ramp, or of several kinds of chat.
func writeSteps(w io.Writer, r *Result) {
	steps := slices.DeleteFunc(slices.Clone(r.Phases), func(p Phase) bool { return !p.Step || p.DeliverMs == nil })
	if r.Population == "" || len(steps) < 2 {
		return
	}
	for _, p := range steps[max(0, len(steps)-screenSteps):] {
		fmt.Fprintf(w, "  %s\t%.0f deliveries a second, 99%% within %s ms\n", p.Name, p.DeliveriesPerSecond, Number(p.DeliverMs.P99))
	}
	fmt.Fprint(w, "\nIn the last step:\n")
}

// headline returns the figures that a scenario is run for.
func (r *Result) headline() []Figure {
	first := []string{"beside.cpuRatio", mainFigures[r.Scenario]}
	switch {
	case r.Population != "":
		first = trafficFigures
	case r.Browsers != nil:
		first = browsersFigures
	}
	rank := func(f Figure) int {
		if i := slices.Index(first, f.Name); i >= 0 {
			return i
		}
		return len(first)
	}

	all := slices.DeleteFunc(Figures(r), func(f Figure) bool { return detail.MatchString(f.Name) })
	slices.SortStableFunc(all, func(a, b Figure) int { return rank(a) - rank(b) })
	return all[:min(len(all), screenFigures)]
}

func withUnit(v float64, unit string) string {
	switch {
	case unit == "B" && v >= 1e6:
		v, unit = v/1e6, "MB"
	case unit == "B":
		unit = "bytes"
	case unit == "/s":
		unit = "a second"
	}
	return strings.TrimSpace(Number(v) + " " + unit)
}
