package report

import (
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
