package node

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/transport/session"
)

// overview is what the operator's page polls.
func (n *Node) overview(ctx context.Context) (any, error) {
	s, err := clusterStatus(ctx, n.cluster, n.loops, &n.stuck)
	if err != nil {
		return nil, err
	}
	warnings := append([]string{}, s.OtherProblems()...)
	return map[string]any{"node": n.dir.Node(), "summary": s.Summary(), "warnings": warnings, "status": s}, nil
}

// sessionMetrics registers the sessions' metrics, and gives the meter those that the page charts.
func sessionMetrics(registry *prometheus.Registry, meter *status.Meter) *session.Metrics {
	m := session.NewMetrics(registry)
	meter.Watch(m.Sessions, m.Sents, m.Delivers, m.Posts, m.Faults, m.Overdue, m.SentSeconds)
	return m
}
