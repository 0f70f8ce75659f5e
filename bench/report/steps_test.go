package report

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/load/latency"
)

// ramp returns a result with a step for each p99.
func ramp(p99s ...float64) *Result {
	r := New("peak")
	for i, p99 := range p99s {
		r.DeliverMs, r.Mixed.DeliverP99Ms, r.Rate, r.ServerCores = &latency.Quantiles{P99: p99}, p99, float64(20+i), 1
		r.Phases = append(r.Phases, Phase{Name: fmt.Sprint("mixed-", r.Rate), Step: true, Rate: r.Rate, DeliverMs: r.DeliverMs, ServerCores: 1})
	}
	return r
}

func requirement(t *testing.T, text string) Requirement {
	t.Helper()
	q, err := ParseRequirement(text)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// An outage anywhere in the traffic must not pass because the last step was fast.
func TestBoundsHoldForEveryStep(t *testing.T) {
	inWarmUp, trial, restarted := ramp(5, 5), ramp(5000, 5), ramp(5, 5)
	inWarmUp.Phases[1].WithWarmUp = &Latencies{DeliverMs: &latency.Quantiles{P99: 4000}}
	trial.Phases[0].Step = false
	restarted.Phases[0].ServerUnknown = "a node has restarted"
	rolling := ramp(5, 5)
	rolling.Phases[1].DeliverMs = &latency.Quantiles{P99: 7000}
	if err := json.Unmarshal([]byte(`{"name":"restart","chats":"mixed"}`), &rolling.Phases[1]); err != nil {
		t.Fatal(err)
	}
	slowElsewhere, silent := ramp(5), ramp(5, 5)
	slowElsewhere.DeliverMs = &latency.Quantiles{P99: 5000}
	silent.Phases[0].DeliverMs, silent.Phases[0].OfferedDeliveries = nil, 20

	for _, c := range []struct {
		result      *Result
		bound, want string
	}{
		{ramp(4000, 5000, 5), "deliverMs.p99<3000", "in mixed-21 is 5000"},
		{ramp(5000, 5), "mixed.deliverP99Ms<=3000", "in mixed-20 is 5000"},
		{inWarmUp, "deliverMs.p99<3000", "in mixed-21 with its warm-up is 4000"},
		{Median([]Result{*ramp(5), *ramp(5000), *ramp(5)}), "deliverMs.p99<3000", "in mixed-20 of run 2"},
		{restarted, "serverCores<2", "not measured in mixed-20"},
		{rolling, "mixed.deliverP99Ms<3000", "in restart is 7000"},
		{silent, "deliverMs.p99<3000", "not measured in mixed-20"},
		{slowElsewhere, "deliverMs.p99<3000", "<nil>"},
		{trial, "deliverMs.p99<3000", "<nil>"},
		{ramp(5000, 5), "phases.1.deliverMs.p99<3000", "<nil>"},
		{ramp(5, 5), "rate>=21", "<nil>"},
	} {
		if err := requirement(t, c.bound).Check(c.result); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", c.bound, err, c.want)
		}
	}
	if got := ramp(5000, 5).Summary(); !strings.Contains(got, "in mixed-20 the p99 was 5,000 ms") {
		t.Errorf("the verdict hides the slow step: %s", got)
	}
}

// compare tests each step too, and a count of 0 in both runs is both none and as many as before.
func TestRatios(t *testing.T) {
	for bound, want := range map[string]string{
		"deliverMs.p99<1.2": "in mixed-20 (new / old) is 1000", "lostConnections==0": "<nil>", "lostConnections==1": "<nil>", "lostConnections>1": "is 1",
	} {
		if err := requirement(t, bound).CheckRatio(ramp(5, 5), ramp(5000, 5)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", bound, err, want)
		}
	}
}

// compare must not pass a step because one of the runs has no figure for it.
func TestRatioNeedsTheFigureOfEachStep(t *testing.T) {
	lacking := ramp(5, 5)
	lacking.Phases[0].DeliverMs, lacking.Phases[0].ServerCores, lacking.Phases[0].ServerUnknown = nil, 0, "a node has restarted"
	for _, bound := range []string{"serverCores<1.3", "serverCores>0.7", "deliverMs.p99<1.2"} {
		for _, both := range [][2]*Result{{ramp(5, 5), lacking}, {lacking, ramp(5, 5)}} {
			if err := requirement(t, bound).CheckRatio(both[0], both[1]); strings.Contains(fmt.Sprint(err), "not measured in mixed-20") != strings.Contains(bound, "<") {
				t.Errorf("%s: got %v", bound, err)
			}
		}
	}
}

// The rate of pairs is that of its closed loop, which the steps of its open loop must not replace.
func TestRateOfAClosedLoop(t *testing.T) {
	pairs := func(closed float64) *Result {
		r := rates([2]float64{20, 20})
		r.Rate, r.Window8 = closed, &Phase{Rate: closed}
		return r
	}
	if err := requirement(t, "rate>0.9").CheckRatio(pairs(1000), pairs(500)); !strings.Contains(fmt.Sprint(err), "is 0.5") {
		t.Errorf("got %v", err)
	}
}

// The part of a run that was not made could have missed any bound.
func TestIncompleteRunMeetsNothing(t *testing.T) {
	r := ramp(5)
	r.Incomplete = "a signal has ended the run"
	r.Require([]Requirement{requirement(t, "deliverMs.p99<3000"), requirement(t, "missing==0")})
	if len(r.Met) > 0 || len(r.Missed) != 2 {
		t.Errorf("met %q, missed %q", r.Met, r.Missed)
	}
}

// A page that is passed around must not be green after a missed requirement.
func TestPageShowsAMiss(t *testing.T) {
	r := ramp(5000, 5)
	r.Require([]Requirement{requirement(t, "deliverMs.p99<3000"), requirement(t, "missing==0")})
	var page strings.Builder
	if err := HTML(&page, r); err != nil {
		t.Fatal(err)
	}
	if len(r.Missed) != 1 || !strings.Contains(page.String(), `"verdict missed"`) || !strings.Contains(r.Summary(), "missed deliverMs.p99<3000") {
		t.Errorf("%q: %s", r.Missed, r.Summary())
	}
}

// A line across an outage would show latencies that nobody has measured.
func TestChartHasAGapWhereNothingArrived(t *testing.T) {
	seconds := []Moment{{At: 1, P99Ms: 2}, {At: 2, P99Ms: 3}, {At: 3}, {At: 4}, {At: 5, P99Ms: 2000}}
	lines, _ := timelineLines(seconds, []curve{{"p99", func(m Moment) float64 { return m.P99Ms }}}, true)
	if got := fmt.Sprint(lines[0].segments()); got != "[[{1 2} {2 3}] [{5 2000}]]" {
		t.Errorf("got %s", got)
	}
}

// rates returns a result with a step for each pair of an offered and an achieved rate.
func rates(steps ...[2]float64) *Result {
	r := New("peak")
	for _, s := range steps {
		offered, got := s[0], s[1]
		r.Rate, r.DeliveriesPerSecond, r.VisitsPerSecond = got, got, got
		r.Phases = append(r.Phases, Phase{
			Name: fmt.Sprint("mixed-", offered), Step: true, Seconds: 10, Rate: got, DeliveriesPerSecond: got, Visits: uint64(10 * got),
			Offered: offered, OfferedDeliveries: offered, OfferedVisits: offered,
		})
	}
	return r
}

// A lower bound on a rate finds an outage in any step, but spares the steps that were meant to be slower.
func TestLowerBoundsHoldForStepsThatOfferMore(t *testing.T) {
	last := [2]float64{21, 21}
	outage, trial := rates([2]float64{20, 14}, last), rates([2]float64{900, 3}, last)
	trial.Phases[0].Step = false

	for _, figure := range []string{"deliveriesPerSecond", "visitsPerSecond", "rate"} {
		for _, c := range []struct {
			result      *Result
			bound, want string
		}{
			{outage, ">15", "in mixed-20 is 14"},
			{rates([2]float64{20, 0}, last), ">=15", "in mixed-20 is 0"},
			{Median([]Result{*rates(last), *outage, *rates(last)}), ">15", "in mixed-20 of run 2"},
			{rates([2]float64{10, 10}, [2]float64{15, 14.9}, last), ">=15", "<nil>"},
			{rates([2]float64{40, 40}, last), ">30", "<nil>"},
			{rates(last), ">30", "is 21"},
			{trial, ">15", "<nil>"},
			{rates([2]float64{40, 40}, last), "<30", "<nil>"},
		} {
			if err := requirement(t, figure+c.bound).Check(c.result); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s%s: got %v, want %s", figure, c.bound, err, c.want)
			}
		}
		if err := requirement(t, figure+">0.9").CheckRatio(rates([2]float64{20, 20}, last), outage); !strings.Contains(fmt.Sprint(err), "is 0.7") {
			t.Errorf("%s, new over old: got %v", figure, err)
		}
	}
}

func TestVerdictNamesWhatWasMet(t *testing.T) {
	r := ramp(5)
	r.Require([]Requirement{requirement(t, "deliverMs.p99<3000"), requirement(t, "missing==0")})
	if got := r.Summary(); !strings.HasSuffix(got, "; the run met deliverMs.p99<3000 and missing==0.") {
		t.Errorf("got %s", got)
	}
}
