package report

import (
	"fmt"
	"io"
	"math"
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
		if spread := r.spreadOf(f); spread != "" {
			fmt.Fprintf(t, " (%s)", spread)
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // into a string

	b.WriteString("\n")
	if r.FileSystem != nil && r.FileSystem.Memory {
		fmt.Fprintln(&b, "note: the data was in memory, not on a disk")
	}
	notes := slices.Concat(r.Problems, r.Notes)
	for _, note := range notes[:min(len(notes), screenNotes)] {
		fmt.Fprintln(&b, "note:", note)
	}
	if len(notes) > screenNotes {
		fmt.Fprintf(&b, "Showing %d of %d notes.\n", screenNotes, len(notes))
	}
	fmt.Fprintf(&b, "%s\nUse --verbose, --html or --json to see all metrics and notes.\n\n%s\n", r.Coverage(), r.verdict())
	_, err := io.WriteString(w, b.String())
	return err
}

// verdict returns the last lines of the output: the bottleneck and the summary.
func (r *Result) verdict() string {
	if r.Bottleneck == nil {
		return r.Summary()
	}
	return r.Bottleneck.Sentence + "\n" + r.Summary()
}

// writeSteps lists the steps of a ramp or of several chat types, and the rates of a search.
func writeSteps(w io.Writer, r *Result) {
	steps := slices.DeleteFunc(slices.Clone(r.Phases), func(p Phase) bool { return !p.Step || p.DeliverMs == nil })
	trials := slices.DeleteFunc(r.byLoad(), func(p Phase) bool { return p.Step || p.DeliverMs == nil })
	if r.Population == "" || len(steps) == 0 || len(steps)+len(trials) < 2 {
		return
	}
	for _, p := range slices.Concat(steps[max(0, len(steps)-screenSteps):], trials[:min(len(trials), screenSteps)]) {
		fmt.Fprintf(w, "  %s\t%.0f deliveries per second, p99 %s ms\n", p.Name, p.DeliveriesPerSecond, Number(p.DeliverMs.P99))
	}
	fmt.Fprintf(w, "\nIn %s:\n", steps[len(steps)-1].Name)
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

// readable returns a value and its unit in human-readable form. For example, (1.5e9, "B") becomes ("1.5", "GB").
func readable(v float64, unit string) (number, readableUnit string) {
	if per, isSize := strings.CutPrefix(unit, "B"); isSize {
		units := []string{"bytes", "kB", "MB", "GB", "TB"}
		for ; math.Abs(v) >= 999.5 && len(units) > 1; units = units[1:] {
			v /= 1000
		}
		unit = units[0] + per
	} else if unit == "/s" {
		unit = "per second"
	}
	return Number(v), unit
}

func withUnit(v float64, unit string) string {
	number, unit := readable(v, unit)
	return strings.TrimSpace(number + " " + unit)
}

// spreadOf returns the minimum and maximum of a metric over several runs, or "".
func (r *Result) spreadOf(f Figure) string {
	s, ok := r.Spread[f.Name]
	if !ok {
		return ""
	}
	return quantity(s[0], f.Unit) + " to " + quantity(s[1], f.Unit)
}

// quantity formats a number. It adds the unit only if the unit depends on the number's magnitude.
func quantity(v float64, unit string) string {
	if strings.HasPrefix(unit, "B") {
		return withUnit(v, "B")
	}
	return Number(v)
}
