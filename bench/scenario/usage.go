package scenario

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

const (
	metricCoreLimit      = "rookery_cpu_limit_cores"
	metricCoreWait       = "rookery_cpu_wait_seconds_total"
	metricShardSyncs     = "rookery_shard_sync_seconds_count"
	metricShardSyncTime  = "rookery_shard_sync_seconds_sum"
	metricCommitterSyncs = "rookery_shard_committer_syncs_total"
	metricRoundTrip      = "rookery_peer_round_trip_seconds"
	// shortestUsage is the shortest interval over which usage is computed. A node updates its loops' busy time only a few times
	// per second.
	shortestUsage = time.Second
)

// setUsage records in a phase the resource usage of each node and of the generator between two samples.
func setUsage(p *report.Phase, a, b sample) {
	if b.at.Sub(a.at) < shortestUsage {
		return
	}
	generator := b.generator
	generator.Cores, generator.LoopBusy = p.ClientCores, p.ClientBusy
	generator.CoreWait = max(0, b.waited-a.waited).Seconds() / b.at.Sub(a.at).Seconds()
	p.Generators = []report.GeneratorUsage{generator}
	if a.nodes == nil || b.nodes == nil {
		return
	}

	for _, to := range b.nodes {
		i := slices.IndexFunc(a.nodes, func(from target.Reading) bool { return from.Node == to.Node })
		if i < 0 { // the node joined after the first sample
			continue
		}
		if hasRestarted(a.nodes[i].Metrics, to.Metrics) {
			p.Nodes = nil
			return
		}
		p.Nodes = append(p.Nodes, nodeUsage(a.nodes[i], to, b.nodes))
	}
}

func hasRestarted(a, b target.Metrics) bool {
	return math.Abs(b[target.MetricStarted]-a[target.MetricStarted]) > startJitter
}

func nodeUsage(a, b target.Reading, all []target.Reading) report.NodeUsage {
	perSecond := func(name string) float64 { return max(0, b.Metrics[name]-a.Metrics[name]) / b.At.Sub(a.At).Seconds() }
	u := report.NodeUsage{
		Node: b.Node.Name(), Cores: perSecond(target.MetricCPU), CoreLimit: b.Metrics[metricCoreLimit], CoreWait: perSecond(metricCoreWait),
		RoundTripsMs: map[string]float64{},
	}
	loops := 0
	for series := range b.Metrics {
		if strings.HasPrefix(series, metricLoopBusy+"{") {
			loops, u.LoopBusy = loops+1, max(u.LoopBusy, min(1, perSecond(series)))
		}
	}
	if syncs := perSecond(metricShardSyncs); syncs > 0 {
		logs := cmp.Or(b.Node.About.ShardLoops, loops, 1)
		u.LogSyncing, u.SyncMs = min(1, perSecond(metricShardSyncTime)/float64(logs)), 1000*perSecond(metricShardSyncTime)/syncs
		u.LoopSyncing = u.LogSyncing * max(0, 1-perSecond(metricCommitterSyncs)/syncs)
	}
	for _, peer := range all {
		if seconds := b.Metrics[metricRoundTrip+`{peer="`+peer.Node.About.Node+`"}`]; seconds > 0 {
			u.RoundTripsMs[peer.Node.Name()] = 1000 * seconds
		}
	}
	return u
}
