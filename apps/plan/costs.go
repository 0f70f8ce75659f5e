package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// All built-in costs come first in this file. A test compares them with bench/results.

// measured has each scenario's costs on one node and on three. Their ratio scales the result of a
// one-node benchmark.
var measured = map[string]struct{ one, three delivery }{
	"phones": {one: delivery{1133, 4961}, three: delivery{3790, 19740}},
	"pairs":  {one: delivery{27, 727}, three: delivery{53, 1795}},
}

const (
	// The cost of a delivery, including its share of the reconnects and push notifications, from `rookery bench peak` on three nodes.
	peakMicros, peakWrittenBytes = 5074, 23129
	// From the same run: the memory of an empty node, and the additional memory for each delivery per second.
	emptyNodeBytes, trafficMemoryBytes = 45748224, 1793900
	// The CPU time of a reconnect with TLS, from the cost phases of a smaller run.
	visitMicros = 10437
	// The CPU time of a heartbeat in the process, from `rookery bench browsers`, and in the kernel. The kernel's time is
	// an estimate, because that benchmark simulates its sockets.
	// A smaller run would mostly measure the wake-ups of an idle loop.
	processHeartbeatMicros, kernelHeartbeatMicros = 15, 16
	// The peak memory of a session with TLS 1.3, from `rookery bench browsers`, and that of its socket, from `rookery bench idle`.
	processSessionBytes, kernelSessionBytes = 1019, 2789
	// The disk space and memory of a queued message on one replica, from `rookery bench waiting`. The size of its row
	// is assumed to equal its size in the log.
	waitingRowBytes, waitingMemoryBytes = 210, 39
	// The design targets of the setting history: bytes besides the payload, and the factor on CPU.
	historyRowBytes, historyCPU = 200, 1.3
	// What a user with 12 contacts and two groups takes in one replica's row cache, and the default of row-cache.
	// `rookery bench peak` reports the sum over its users with chats as rowCacheBytes.
	cachedUserBytes, rowCacheBytes = 10_000, 96 << 20
)

// costs are those of one delivery or session, summed over its three replicas.
type costs struct {
	delivery                // with its share of the visits
	heartbeatMicros float64 // of a ping and its pong, in the process
	nodeBytes       float64 // memory of an empty node
	trafficBytes    float64 // memory for each delivery a second, with garbage: active users, recent rows and the log
	sessionBytes    float64 // in the process, with garbage
	socketBytes     float64 // in the kernel
	waitingBytes    float64 // memory of one replica for a message that waits, without garbage
	cachedBytes     float64 // of a user in the row cache of one replica
	withHistory     bool    // the delivery includes history
	warnings        []string
	sources         []string
}

// delivery is what a benchmark measured for one delivery.
type delivery struct{ cpuMicros, writtenBytes float64 }

func builtIn() costs {
	return costs{
		delivery: delivery{peakMicros, peakWrittenBytes}, nodeBytes: emptyNodeBytes, trafficBytes: trafficMemoryBytes, heartbeatMicros: processHeartbeatMicros,
		sessionBytes: processSessionBytes, socketBytes: kernelSessionBytes, waitingBytes: waitingMemoryBytes, cachedBytes: cachedUserBytes,
		sources: []string{"built in: `rookery bench` peak, browsers, idle and waiting, on two virtual cores"},
	}
}

// benchResult is the part of `rookery bench --json` that has costs. Its figures are sums over all nodes.
type benchResult struct {
	path string

	Scenario, Population string
	Valid, TLS           bool
	Nodes                int
	Node                 struct {
		Set      []string
		Replicas int
		History  bool
	}
	Part                     *struct{}
	Incomplete               string
	Command, Invalid, Missed []string
	Tally                    map[string]float64
	Phases                   []struct {
		Name                 string
		Seconds, Checkpoints float64
	}

	ServerCPUPerMillion, BytesWrittenPerMessage                   float64
	BytesWrittenPerDelivery, DeliveriesPerSecond, VisitsPerSecond float64
	Mixed                                                         struct{ DeliveryMicros float64 }
	Costs                                                         struct{ VisitMicros float64 }
	Browsers                                                      struct{ MostBytesPerSession, HeartbeatMicros float64 }

	BytesPerSession, KernelBytesPerSession, WaitingBytesPerMessage  float64
	Sessions, EmptyAnonymousBytes, MaxAnonymousBytes, RowCacheBytes float64
}

const maxResultBytes = 1 << 30

func readResult(path string) (r benchResult, err error) {
	text, err := plaintext.ReadFile(path, maxResultBytes)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s is not a result file from `rookery bench --json`: %w", path, err)
	}

	// Up to release 0.5, only a cluster that the bench had started gave its size.
	for _, set := range r.Node.Set {
		var n int
		if _, err := fmt.Sscanf(set, "%d nodes", &n); err == nil {
			r.Nodes = n
		}
	}
	r.path, r.Nodes = path, max(r.Nodes, 1)
	r.Node.Replicas = cmp.Or(r.Node.Replicas, min(r.Nodes, replicas)) // up to release 0.6, a result did not say

	switch {
	case r.Part != nil:
		return r, errors.New(path + " is only a part of a run: pass the result of `rookery bench merge`")
	case r.cost() > 0:
		return r, nil
	case r.Incomplete != "":
		why, _, _ := strings.Cut(r.Incomplete, "\n")
		return r, fmt.Errorf("%s has no costs, because its run ended early: %s", path, why)
	}
	return r, errors.New(path + " has no costs: pass a result that includes server metrics, from `rookery bench` peak or phones (with the mixed phase), pairs, browsers, idle or waiting")
}

// trafficScenarios give the costs of a delivery. A later one is closer to a messenger's load.
var trafficScenarios = []string{"pairs", "phones", "quick", "peak"}

// cost returns the main cost of a result, or 0 if it has none.
func (r benchResult) cost() float64 {
	return map[string]float64{
		"pairs": r.ServerCPUPerMillion, "phones": r.Mixed.DeliveryMicros, "quick": r.Mixed.DeliveryMicros, "peak": r.Mixed.DeliveryMicros,
		"idle": r.BytesPerSession, "browsers": r.Browsers.MostBytesPerSession, "waiting": r.WaitingBytesPerMessage,
	}[r.Scenario]
}

// compareResults puts the better of two results with the same costs last. In doubt, that is the one with the higher cost.
func compareResults(a, b benchResult) int {
	return cmp.Or(
		cmp.Compare(slices.Index(trafficScenarios, a.Scenario), slices.Index(trafficScenarios, b.Scenario)),
		cmp.Compare(a.Node.Replicas, b.Node.Replicas), cmp.Compare(a.cost(), b.cost()), cmp.Compare(a.path, b.path),
	)
}

// trafficBytes returns the memory that the empty nodes, the sessions and the row caches do not explain, for each delivery a second.
func (r benchResult) trafficBytes() float64 {
	return (r.MaxAnonymousBytes - r.EmptyAnonymousBytes - r.Sessions*processSessionBytes - r.RowCacheBytes) / max(r.DeliveriesPerSecond, 1)
}

// givesMemory reports whether the run had --self, which sees the empty nodes, and three of them, which each hold everything once.
func (r benchResult) givesMemory() bool {
	return r.Scenario == "peak" && r.Nodes == replicas && r.EmptyAnonymousBytes > 0
}

// takeBest takes each cost from the best result that has it, whatever their order. browsers follows idle,
// because it measures the garbage of a session, which is only assumed for idle.
func (c *costs) takeBest(results []benchResult) {
	for _, scenarios := range [][]string{trafficScenarios, {"idle"}, {"browsers"}, {"waiting"}} {
		rivals := slices.DeleteFunc(slices.Clone(results), func(r benchResult) bool { return !slices.Contains(scenarios, r.Scenario) })
		if len(rivals) == 0 {
			continue
		}
		slices.SortFunc(rivals, compareResults)
		best := rivals[len(rivals)-1]
		for _, r := range rivals[:len(rivals)-1] {
			c.warnings = append(c.warnings, fmt.Sprintf("%s is not used, because %s measures the same costs and takes precedence", filepath.Base(r.path), filepath.Base(best.path)))
		}
		c.take(best)
	}
}

// take replaces the costs that a result has.
func (c *costs) take(r benchResult) {
	source := fmt.Sprintf("%s: %s, nodes: %d", filepath.Base(r.path), r.Scenario, r.Nodes)
	if r.Population != "" {
		source += ", " + r.Population + " users"
	}
	if r.Node.Replicas != r.Nodes {
		source += fmt.Sprintf(", replicas: %d", r.Node.Replicas)
	}
	if r.Node.History {
		source += ", with history"
	}
	for _, doubt := range r.doubts() {
		c.warnings = append(c.warnings, filepath.Base(r.path)+": "+doubt)
	}

	switch r.Scenario {
	case "pairs":
		source = c.setTraffic(r, delivery{r.cost(), r.BytesWrittenPerMessage}, source)
	case "idle":
		c.sessionBytes, c.socketBytes = r.cost()*garbage, max(r.KernelBytesPerSession, 0)
	case "browsers":
		c.sessionBytes, c.heartbeatMicros = r.cost(), cmp.Or(r.Browsers.HeartbeatMicros, c.heartbeatMicros)
		if !r.TLS {
			source += ", without TLS"
		}
	case "waiting":
		c.waitingBytes = r.cost() / float64(r.Node.Replicas)
	default:
		source = c.setTraffic(r, delivery{r.cost(), r.BytesWrittenPerDelivery}, source)
	}
	c.sources = append(c.sources, source)
}

// setTraffic takes the costs of a run in which a delivery took d. It returns source with what it has changed in them.
func (c *costs) setTraffic(r benchResult, d delivery, source string) string {
	if m, known := measured[r.Scenario]; r.Node.Replicas == 1 && known {
		d.cpuMicros *= m.three.cpuMicros / m.one.cpuMicros
		d.writtenBytes *= m.three.writtenBytes / m.one.writtenBytes
		source += ", scaled to three replicas"
	} else if r.Node.Replicas < replicas {
		factor := replicas / float64(r.Node.Replicas)
		d = delivery{d.cpuMicros * factor, d.writtenBytes * factor}
		source += fmt.Sprintf(", assumed to cost %g times as much with three replicas", factor)
	}

	// A run of peak misses the ratio by chance, so only a clear shortfall counts.
	if made := r.VisitsPerSecond / max(r.DeliveriesPerSecond, 1); made < 0.9*visitsPerDelivery {
		d.cpuMicros += (visitsPerDelivery - made) * cmp.Or(r.Costs.VisitMicros, visitMicros)
		source += ", plus the estimated cost of additional reconnects"
	}
	if r.VisitsPerSecond > 0 && !r.TLS {
		source += ", without TLS"
	}

	c.delivery = delivery{d.cpuMicros, cmp.Or(d.writtenBytes, c.writtenBytes)}
	c.withHistory = r.Node.History
	if r.givesMemory() {
		c.nodeBytes, c.trafficBytes = r.EmptyAnonymousBytes/replicas, max(r.trafficBytes(), 0)
	}
	return source
}
