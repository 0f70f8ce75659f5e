package report

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/load/latency"
)

// A node cannot hold a rate by refusing sends, or by accepting fast and delivering late.
func TestHolds(t *testing.T) {
	fast, slow := &latency.Quantiles{P99: 99}, &latency.Quantiles{P99: 100}
	for name, p := range map[string]Phase{
		"holds":           {SentMs: fast, DeliverMs: fast},
		"refuses":         {SentMs: fast, DeliverMs: fast, Refused: 1},
		"accepts late":    {SentMs: slow, DeliverMs: fast},
		"delivers late":   {SentMs: fast, DeliverMs: slow},
		"does not answer": {},
	} {
		if p.Holds() != (name == "holds") {
			t.Errorf("%s: got %v", name, p.Holds())
		}
	}
}

// Each run is compared with its own floor, and a doubtful floor does not invalidate the node's figures.
func TestMedianOfTheFloorRatio(t *testing.T) {
	var runs []Result
	for _, micros := range [][2]float64{{300, 100}, {400, 200}, {600, 120}} {
		r, floor := New("phones"), New("floor")
		r.Direct.Micros, floor.Floor.Micros = micros[0], micros[1]
		floor.Invalidate("floor: late")
		r.AddFloor(floor)
		runs = append(runs, *r)
	}
	r := Median(runs)
	if r.FloorRatio != 3 || r.Floor.Micros != 120 || r.Spread["floorRatio"] != [2]float64{2, 5} {
		t.Errorf("%v times %v µs, spread %v", r.FloorRatio, r.Floor.Micros, r.Spread)
	}
	if !r.Valid || len(r.Notes) != 3 {
		t.Errorf("valid: %v, notes %q", r.Valid, r.Notes)
	}
}

// A node that falls behind is not compared at the floor's rate, and the result says so.
func TestFloorRatioOfANodeThatFellBehind(t *testing.T) {
	for rate, notes := range map[float64]int{2950: 0, 1400: 1} {
		r := Result{Phases: []Phase{{Name: "direct", DeliveriesPerSecond: rate}, {Name: "groups8"}}}
		r.AddFloor(&Result{Floor: Chat{Micros: 100}, Phases: []Phase{{Name: "floor", DeliveriesPerSecond: 3000}}})
		if len(r.Notes) != notes {
			t.Errorf("at %v a second: %q", rate, r.Notes)
		}
	}
}

// A reader can tell a confirmed rate from that of an older report.
func TestReportSaysHowLongTheHighestRateHeld(t *testing.T) {
	r := New("phones")
	r.SetHighest(1900, Phase{Seconds: 30})
	var text strings.Builder
	if err := Table(&text, r); err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`highestRate +1,900 .*\nhighestRateConfirmedSeconds +30`).MatchString(text.String()) {
		t.Error(text.String())
	}
}
