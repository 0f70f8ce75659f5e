package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/target"
)

// A phase has server figures only if they are of this run, and of the same processes at both ends.
func TestServerFiguresAreRightOrLeftOut(t *testing.T) {
	for want, change := range map[string]func(a, b *sample){
		"":                    func(_, _ *sample) {},
		"also sending":        func(_, b *sample) { b.metrics[metricSents] *= 2 },
		"are connected":       func(_, b *sample) { b.metrics[metricConnections] *= 2 },
		"has joined":          func(_, b *sample) { b.metrics[metricMembers] = 2 },
		"restarted":           func(_, b *sample) { b.metrics[target.MetricStarted] += 60 },
		"no answer at first":  func(a, _ *sample) { a.unknown = "no answer at first" },
		"no answer at length": func(_, b *sample) { b.unknown = "no answer at length" },
	} {
		a := sample{at: time.Unix(0, 0), metrics: target.Metrics{target.MetricStarted: 5}}
		b := sample{at: time.Unix(1, 0), metrics: target.Metrics{target.MetricStarted: 5, metricSents: 1010, metricConnections: 101, metricSyncs: 7}}
		b.load.Tally.Accepted, b.load.Wanted, b.process.CPU = 1000, 100, time.Second
		change(&a, &b)

		(&Env{Node: &target.Node{}}).vet(&a, &b)
		p := phase(a, b, sample{})
		if has := p.ServerCPUPerMillion != 0 || p.Syncs != 0; has != (want == "") || !strings.Contains(p.ServerUnknown, want) || p.Rate != 1000 {
			t.Errorf("%q: %+v", want, p)
		}
	}
}

// A node's longest pause may be from the setup, and is then not that of a phase.
func TestLongestPauseIsOfThePhase(t *testing.T) {
	after := func(count, sum, longest float64) sample {
		return sample{metrics: target.Metrics{metricPauses: count, metricPauseSum: sum, metricPauseMax: longest}}
	}
	for name, c := range map[string]struct {
		end          sample
		bound, exact float64
	}{
		"no collection": {after(5, 20, 9), 0, 0},
		"a short one":   {after(6, 22, 9), 2, 2},
		"a new longest": {after(7, 35, 12), 12, 12},
		"two short":     {after(7, 23, 9), 3, 0},
	} {
		var seen sample
		seen.notePauses(after(5, 20, 9), sample{unknown: "no answer"}, c.end)
		if seen.pause != c.bound || seen.exactPause != c.exact {
			t.Errorf("%s: at most %v, at least %v", name, seen.pause, seen.exactPause)
		}
	}
}
