package scenario

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/hostile"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/report"
)

// phasesOf returns a phase for each p99 in ms. Most messages take a tenth of that time, and one new
// client takes all of it.
func phasesOf(p99 ...int64) (phases []trialPhase) {
	for _, ms := range p99 {
		h := latency.New()
		for i := range 1000 {
			took := time.Duration(ms) * time.Millisecond
			if i < 950 {
				took /= 10
			}
			h.Record(took)
		}
		phases = append(phases, trialPhase{Phase: report.Phase{Delivered: h}, welcomed: []time.Duration{time.Duration(ms) * time.Millisecond}})
	}
	return phases
}

// The CPU that the attacker's process uses is not blamed on the node, but the node's own slowdown
// still shows.
func TestSlowedIsWhatTheNodeDoes(t *testing.T) {
	a := (&attackTrial{with: phasesOf(26, 26, 26), control: phasesOf(20, 20, 20)}).outcome()
	for _, s := range []report.Slowed{a.P50, a.Mean, a.P99, a.WelcomeP50} {
		if s.Factor < 1.29 || s.Factor > 1.31 || s.Pooled < 1.29 || s.Pooled > 1.31 {
			t.Errorf("%#v, want x1.3", s)
		}
	}
}

// One bad round of three is a third of the messages. The pooled figure shows it, although the
// median of the rounds does not.
func TestSlowedPoolsRounds(t *testing.T) {
	a := (&attackTrial{with: phasesOf(10, 90, 10), control: phasesOf(10, 10, 10)}).outcome()
	if a.P99.Factor != 1 || a.P50.Pooled != 1 || a.P99.Pooled < 8 || a.Mean.Pooled < 3 {
		t.Errorf("%#v", a)
	}
}

func TestShutOutClientsAreCounted(t *testing.T) {
	a := (&attackTrial{with: phasesOf(10, hostile.ConnectTimeout.Milliseconds(), 10), control: phasesOf(10, 10, 10)}).outcome()
	if a.ShutOut != 1 || a.Came != 3 {
		t.Errorf("%d of %d", a.ShutOut, a.Came)
	}
}
