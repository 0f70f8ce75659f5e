package report

import (
	"math"
	"strings"
	"testing"
)

// traffic is a phase of 10 s with one delivery for each message.
func traffic(messages uint64, cpu, loop float64) Phase {
	n := float64(messages)
	return Phase{Name: "direct", Seconds: 10, Offered: 1000, Messages: messages, DeliveriesPerSecond: n / 10, ServerCPUPerMillion: 1e6 * cpu / n, LoopSeconds: loop}
}

func beside(ours, theirs []Phase) *Result {
	r, other := New("phones"), New("phones")
	r.Phases, other.Phases = ours, theirs
	r.SetBeside("old", other)
	return r
}

// The ratios are for the same work, whichever kind a phase has, and the total weighs each phase by its cost.
func TestBesideRatios(t *testing.T) {
	r := beside(
		[]Phase{traffic(10_000, 3, 1), {Seconds: 10, Visits: 1000, ServerCores: 0.2}, {Seconds: 10, ServerCores: 0.1}, {Seconds: 10}},
		[]Phase{traffic(10_500, 6.3, 4.2), {Seconds: 10, Visits: 500, ServerCores: 0.1}, {Seconds: 20, ServerCores: 0.2}, {Seconds: 10, ServerCores: 1}},
	)
	for figure, want := range map[string]float64{
		"beside.phases.0.cpuRatio": 0.5, "beside.phases.1.cpuRatio": 1, "beside.phases.2.cpuRatio": 0.5, "beside.phases.3.cpuRatio": 0,
		"beside.cpuRatio": 0.6, "beside.loopRatio": 0.25,
	} {
		if got, _, known := lookUp(r, figure); !known || !(math.Abs(got-want) < 1e-9) {
			t.Errorf("%s is %v, want %v", figure, got, want)
		}
	}
	if !r.Valid {
		t.Errorf("invalid: %q", r.Invalid)
	}
}

// A ratio means nothing if the other server lost messages, or did not get the same load.
func TestBesideIsOnlyAsValidAsBothRuns(t *testing.T) {
	for want, spoil := range map[string]func(*Result){
		"1 missing":       func(other *Result) { other.Tally.Missing = 1 },
		"beside: refused": func(other *Result) { other.Invalidate("refused") },
		"different loads": func(other *Result) { other.Phases[0] = traffic(8000, 3, 1) },
	} {
		r, other := New("phones"), New("phones")
		r.Phases, other.Phases = []Phase{traffic(10_000, 3, 1)}, []Phase{traffic(10_000, 3, 1)}
		spoil(other)
		r.SetBeside("old", other)
		if r.Valid || !strings.Contains(strings.Join(r.Invalid, "; "), want) {
			t.Errorf("got %q, want %s", r.Invalid, want)
		}
	}
}

// Several runs give the median and the spread of each ratio, and keep their own.
func TestBesideSpread(t *testing.T) {
	var runs []Result
	for _, cpu := range []float64{1, 3} {
		phases := []Phase{traffic(10_000, cpu, 1), traffic(10_000, cpu, 1)}
		runs = append(runs, *beside(phases, []Phase{traffic(10_000, 4, 1), traffic(10_000, 4, 1)}))
	}
	r := Median(runs)
	if r.Beside.Phases[1].CPURatio != 0.5 || r.Spread["beside.cpuRatio"] != [2]float64{0.25, 0.75} {
		t.Errorf("got %+v, with the spread %v", r.Beside, r.Spread)
	}
	if first := r.Runs[0].Beside; first.CPURatio != 0.25 || first.Phases[1].CPURatio != 0.25 {
		t.Errorf("the first run has become %+v", first)
	}
}

// A requirement on a single phase, or on the other binary's own figures, covers all runs too.
func TestBesideCombinesAllRuns(t *testing.T) {
	var runs []Result
	for _, loop := range []float64{1, 3} {
		r := beside([]Phase{traffic(10_000, 1, loop)}, []Phase{traffic(10_000, 4, 4)})
		r.Beside.Result.ServerCores, r.Beside.Result.LostConnections = loop, 1
		runs = append(runs, *r)
	}
	r := Median(runs)
	for figure, want := range map[string]float64{"beside.phases.0.loopRatio": 0.5, "beside.result.serverCores": 2, "beside.result.lostConnections": 2} {
		if got, _, _ := lookUp(r, figure); got != want {
			t.Errorf("%s is %v, want %v", figure, got, want)
		}
	}
}

// The page is read without the terminal's output, so it must say which build the other binary was.
func TestBesidePageNamesTheOtherVersion(t *testing.T) {
	r := beside([]Phase{traffic(10_000, 1, 1)}, []Phase{traffic(10_000, 1, 1)})
	r.Beside.Result.Node.Version = "0.4.7"
	var page strings.Builder
	if err := HTML(&page, r); err != nil || !strings.Contains(page.String(), "0.4.7") {
		t.Errorf("the page lacks the version: %v", err)
	}
}
