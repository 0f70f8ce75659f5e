package node

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/processor"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// registerMetrics adds the metrics that no single part owns.
func (n *Node) registerMetrics() {
	source := status.Source{View: n.agent.View, Post: n.first.conns.Post, Count: n.countAlerts}
	if n.credentials.cert != nil {
		source.CertExpiry = n.credentials.cert.Expires
	}
	clockGauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "clock", Name: name, Help: help}, value)
	}
	n.disk.registerMetrics(n.registry)
	registerOverloadMetrics(n.registry, &n.limiter, n.loops)
	registerBacklogMetrics(n.registry, &n.limiter)
	registerAdmissionMetrics(n.registry, n.first.conns.Gate)
	n.registry.MustRegister(
		status.NewCollector(source),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rookery_cpu_limit_cores", Help: "CPU cores that the node may use: the machine's core count, or the cgroup quota if that is lower.",
		}, processor.Limit),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "rookery_cpu_wait_seconds_total", Help: "Time that the node's threads waited for a CPU core, because of other threads or a CPU quota. Linux only.",
		}, func() float64 { return processor.Waited().Seconds() }),
		clockGauge("leapt_seconds", "Size of a detected jump of the wall clock; 0 while the clock is trusted.", func() float64 { return n.clock.Jump().Seconds() }),
		clockGauge("expiry_stopped", "1 while data expiry is paused because the wall clock is not trusted, or while expiry is catching up after a period in which the node was not running. /readyz shows the reason.", func() float64 {
			if n.time.WhyPaused() != "" {
				return 1
			}
			return 0
		}),
	)
}

func (n *Node) countAlerts(v *control.View, done func(status.Counts)) {
	n.replicas.Report(func(r *controlpb.Report) {
		c := status.Counts{UnderReplicated: status.UnderReplicated(v, r), Problems: len(n.checks.Report())}
		n.routing.hub.With(func(x *route.Router) {
			c.Unreachable, c.Leaderless = x.UnreachablePeers(), x.Leaderless()
			nodes, links := x.Sick()
			c.Sick, c.FaultyLinks = map[uint16]string{}, map[uint16]string{}
			for _, s := range nodes {
				c.Sick[s.Node] = route.CauseName(s.Cause)
			}
			for _, l := range links {
				c.FaultyLinks[l.Peers[0]] = route.CauseName(l.Cause)
			}
		})
		done(c)
	})
}
