package report

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/load/latency"
)

// A requirement passes only on a figure that was measured, and one that no result has is refused.
func TestRequirements(t *testing.T) {
	r := &Result{DeliverMs: &latency.Quantiles{P99: 50}, Phases: []Phase{{Rate: 10}}}
	for text, want := range map[string]string{
		"deliverMs.p99<100": "<nil>", "deliverMs.p99 <= 50": "<nil>", "tally.refused==0": "<nil>", "lostConnections<1": "<nil>", "phases.0.rate>=10": "<nil>",
		"deliverMs.p99<50": "deliverMs.p99 is 50, and must be < 50", "deliverMs.p99>50": "must be > 50",
		"sentMs.p99<100": "not measured", "direct.deliveryMicros<100": "not measured", "phases.1.refused==0": "not measured", "phases.0.residentBytes<9": "not measured",
		"deliverMs.p98<1": "no metric", "deliverMs<1": "no metric", "scenario<1": "no metric", "rate.x.y<1": "no metric", "phases..rate<1": "no metric",
		"rate": "must be a metric", "rate<fast": "not a number", "rate<NaN": "not a number",
	} {
		q, err := ParseRequirement(text)
		if err == nil {
			err = q.Check(r)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// Each cost is what its phase takes beyond the others, and together they give the traffic's CPU.
func TestCosts(t *testing.T) {
	const rest = 0.1
	phases := CostPhases{
		Rest:       Phase{Seconds: 10, ServerCores: rest},
		Heartbeats: Phase{Seconds: 10, ServerCores: rest + 1000*50e-6, Heartbeats: 10_000},
		Visits:     Phase{Seconds: 10, ServerCores: rest + 100*3000e-6, Visits: 1000},
		Stored:     Phase{Seconds: 10, ServerCores: rest + 50*400e-6, Rate: 50},
		Pushed:     Phase{Seconds: 10, ServerCores: rest + 60*400e-6 + 40*1000e-6, Rate: 60, Pushes: 400},
		Traffic:    Phase{Seconds: 10, ServerCores: rest + 300*700e-6 + 100*3000e-6 + 70*1000e-6, DeliveriesPerSecond: 300, Visits: 1000, Pushes: 700},
	}
	var r Result
	r.SetCosts(phases)
	for want, got := range map[float64]float64{50: r.Costs.HeartbeatMicros, 3000: r.Costs.VisitMicros, 1000: r.Costs.PushMicros, 700: r.Costs.DeliveryMicros} {
		if math.Abs(got-want) > 0.001 {
			t.Errorf("got %v µs, want %v", got, want)
		}
	}

	phases.Stored.ServerUnknown, phases.Stored.ServerCores = "a node has restarted", 0
	r = Result{}
	if r.SetCosts(phases); r.Costs.PushMicros != 0 || r.Costs.DeliveryMicros != 0 || r.Costs.VisitMicros == 0 || len(r.Notes) != 2 {
		t.Errorf("without one phase: %+v, %q", r.Costs, r.Notes)
	}
}

// The page opens with the result, and its first charts are the timeline's.
func TestPageOpensWithTheResult(t *testing.T) {
	r := example(1)
	r.LostConnections, r.Stops = 3, []Stop{{At: 1.5, Node: "node 2"}}
	r.Timeline = []Moment{{At: 1, Phase: "<b>", Deliveries: 9, P50Ms: 1, P99Ms: 2}, {At: 2, Phase: "<b>", Errors: 3}, {At: 3, Phase: "b", P50Ms: 5, P99Ms: 900}}
	r.Background = []Background{{Work: Collection, From: 2, To: 3}}
	var b strings.Builder
	if err := HTML(&b, r); err != nil {
		t.Fatal(err)
	}
	top, _, _ := strings.Cut(b.String(), "<table")
	if !strings.Contains(top, "900 ms, at second 3") || strings.Count(top, `"chart"><svg`) != 4 || !strings.Contains(top, "node 2 stops") || strings.Contains(top, "higher is better") || strings.Contains(top, "<b>") {
		t.Errorf("the page begins with %.3000s", top)
	}
	hasBar := strings.Contains(top, "stroke:"+strings.ToUpper(cssColour(backgroundColours[Collection])))
	if !hasBar || !strings.Contains(top, ">collection</span>") || strings.Contains(top, ">checkpoint</span>") {
		t.Error("the charts must mark the collection, and no checkpoint")
	}
}
