package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/load/latency"
)

func calmPhase() Phase {
	p := Phase{Name: "mixed", Generators: []GeneratorUsage{{Name: "load generator", Cores: 0.1, CoreLimit: 2, LoopBusy: 0.1}}}
	for _, name := range []string{"node 1", "node 2", "node 3"} {
		p.Nodes = append(p.Nodes, NodeUsage{Node: name, Cores: 0.4, CoreLimit: 4, LoopBusy: 0.3, LoopSyncing: 0.1, LogSyncing: 0.1, RoundTripsMs: map[string]float64{}})
	}
	return p
}

func (p *Phase) delay(a, b int, ms float64) {
	p.Nodes[a].RoundTripsMs[p.Nodes[b].Node], p.Nodes[b].RoundTripsMs[p.Nodes[a].Node] = ms, ms
}

// An exhausted resource makes other resources look busy too. Bottleneck.Sentence must identify the real cause, and the
// affected node.
func TestBottleneckIsTheCause(t *testing.T) {
	for name, c := range map[string]struct {
		starve func(*Phase)
		want   string
	}{
		"nothing":  {func(p *Phase) { p.Nodes[1].LoopBusy = 0.79 }, "Nothing is near its limit; the closest is the event loop of node 2, at 79%"},
		"hot loop": {func(p *Phase) { p.Nodes[1].LoopBusy = 0.95 }, "is the event loop of node 2, at 95% of its limit"},
		"a quota, which stalls the loop, the syncs and the links": {func(p *Phase) {
			u := &p.Nodes[2]
			u.Cores, u.CoreLimit, u.LoopBusy, u.LogSyncing = 0.45, 0.5, 1, 1
			p.delay(0, 2, 90)
		}, "is the CPU of node 3, at 90%"},
		"other processes":                   {func(p *Phase) { p.Nodes[0].CoreWait = 1.5 }, "is the CPU available to node 1, at 100%"},
		"a loop that waits for a core":      {func(p *Phase) { p.Nodes[0].CoreWait, p.Nodes[0].LoopBusy = 0.5, 0.98 }, "is the CPU available to node 1, at 98%"},
		"one waiting thread among many":     {func(p *Phase) { u := &p.Nodes[0]; u.Cores, u.CoreLimit, u.CoreWait = 20, 64, 1 }, "Nothing is near"},
		"slow disk":                         {func(p *Phase) { p.Nodes[1].LogSyncing = 0.99 }, "is the disk of node 2, at 99%"},
		"a loop that mostly syncs":          {func(p *Phase) { u := &p.Nodes[1]; u.LoopBusy, u.LoopSyncing, u.LogSyncing = 0.9, 0.6, 0.6 }, "is the disk of node 2, at 90%"},
		"a full loop beside batched syncs":  {func(p *Phase) { p.Nodes[0].LoopBusy, p.Nodes[1].LogSyncing = 0.9, 1 }, "is the event loop of node 1"},
		"one far node":                      {func(p *Phase) { p.delay(0, 2, 61); p.delay(1, 2, 60); p.delay(0, 1, 1) }, "is the link from node 3 to node 1, at 122%"},
		"a far generator":                   {func(p *Phase) { p.Generators[0].RoundTripMs = 120 }, "is the link from the load generator to the servers, at 120%"},
		"a busy generator":                  {func(p *Phase) { p.Generators[0].LoopBusy, p.Nodes[0].LogSyncing = 0.9, 1 }, "is the load generator itself, at 90%"},
		"a generator at its quota":          {func(p *Phase) { p.Generators[0].CoreLimit = 0.1 }, "is the load generator itself, at 100%"},
		"a generator that waits for a core": {func(p *Phase) { p.Generators[0].CoreWait = 0.9 }, "is the load generator itself, at 90%"},
		"a node of 0.9, without a limit":    {func(p *Phase) { p.Nodes[0].CoreLimit = 0 }, "Nothing is near"},
		"no figures":                        {func(p *Phase) { p.Nodes, p.ServerUnknown = nil, "a node did not answer" }, "unknown: server metrics are missing, because a node did not"},
	} {
		p := calmPhase()
		c.starve(&p)
		if b := p.bottleneck(100); !strings.Contains(b.Sentence, c.want) || b.NearLimit != strings.HasPrefix(c.want, "is ") {
			t.Errorf("%s: got %+v", name, b)
		}
	}
}

// The bottleneck must come from the lowest rate that misses the target. At much higher rates, the generator is
// overloaded too. At lower rates, the disk only looks saturated, because batched syncs keep it busy.
func TestBottleneckIsOfTheFirstRateThatFails(t *testing.T) {
	var r Result
	for _, step := range []struct{ rate, p99, disk, loop, generator float64 }{{100, 5, 1, 0.3, 0.1}, {400, 900, 1, 0.9, 1}, {200, 150, 1, 0.9, 0.5}} {
		p := calmPhase()
		p.OfferedDeliveries, p.SentMs, p.DeliverMs = step.rate, &latency.Quantiles{}, &latency.Quantiles{P99: step.p99}
		p.Nodes[0].LogSyncing, p.Nodes[0].LoopBusy, p.Generators[0].LoopBusy = step.disk, step.loop, step.generator
		r.Phases = append(r.Phases, p)
	}
	if r.FindBottleneck(); r.Bottleneck.Resource != ResourceLoop {
		t.Errorf("got %+v", r.Bottleneck)
	}

	r.Command = []string{"rookery", "--require", "rate>1"}
	var page strings.Builder
	if err := HTML(&page, &r); err != nil {
		t.Fatal(err)
	}
	top, _, _ := strings.Cut(page.String(), "<h2>Resource usage by node")
	if !strings.Contains(top, "the event loop of node 1") || !strings.Contains(top, "against load") || strings.Contains(top, "<h2>Metrics") {
		t.Errorf("the top of the page is %.3000s", top)
	}
	if !strings.Contains(page.String(), "Nodes: on other machines") || !strings.Contains(page.String(), "--require &#39;rate&gt;1&#39;") {
		t.Error("the page does not say whose machine it names, or has a command that a shell cannot run")
	}
}

// A node with low CPU usage can still be starved of CPU. Bottleneck.Sentence must say why, and the report's table must
// show that node's metrics.
func TestBottleneckExplainsAWaitForACore(t *testing.T) {
	r := Result{Phases: []Phase{calmPhase()}}
	p := &r.Phases[0]
	p.OtherCores, p.Nodes[0].CoreWait, p.Nodes[1].CoreWait = 1.42, 1.06, 0.9
	check := func(sentence, row string) {
		t.Helper()
		if r.FindBottleneck(); !strings.Contains(r.Bottleneck.Sentence, sentence) || !strings.Contains(fmt.Sprint(r.nodeRows()), row) {
			t.Errorf("got %s\n%q", r.Bottleneck.Sentence, r.nodeRows())
		}
	}
	check("it waited for CPU because of other processes (other processes used 1.42 cores; it used 0.40 and waited for 1.06 more); 2 of 3 nodes had a similar wait.",
		"[node 1 0.4 4 1.06 1.42 30%")

	p.OtherCores, p.Nodes[1].CoreWait = 0, 0 // OtherCores is 0 when the nodes run on other machines
	check("because of other processes or a CPU quota (it used 0.40 cores and waited for 1.06 more).", "[node 1 0.4 4 1.06 30%")

	p.Nodes[0].CoreWait, p.Generators[0].CoreWait = 0, 0.9
	check("load generator itself, at 90% of its limit: it waited for CPU", "[load generator 0.1 2 0.9 10%")
}

// Without a search or --target-p99, a run has no latency target. Its report must neither mention a target nor fail
// because of one.
func TestAnUntestedTargetIsNotClaimed(t *testing.T) {
	for _, slow := range []func(*Phase){func(p *Phase) { p.delay(0, 1, 400) }, func(p *Phase) { p.Generators[0].RoundTripMs = 800 }} {
		r, p := New("phones"), calmPhase()
		p.Step, p.OfferedDeliveries, p.SentMs, p.DeliverMs = true, 100, &latency.Quantiles{P99: 890}, &latency.Quantiles{P99: 890}
		slow(&p)
		r.Phases = []Phase{p}
		r.FindBottleneck()
		if r.Require(nil); r.Missed != nil || r.Bottleneck.Resource != ResourceLinks || strings.Contains(r.verdict(), "target") {
			t.Errorf("got %s", r.verdict())
		}
	}
}
