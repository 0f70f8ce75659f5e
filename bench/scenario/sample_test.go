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
		"send too":            func(_, b *sample) { b.metrics[metricSents] *= 2 },
		"are connected":       func(_, b *sample) { b.metrics[metricConnections] *= 2 },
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
