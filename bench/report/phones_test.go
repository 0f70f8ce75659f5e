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
		if p.Holds(100) != (name == "holds") {
			t.Errorf("%s: got %v", name, p.Holds(100))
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
