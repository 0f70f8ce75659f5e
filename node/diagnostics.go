package node

import (
	"context"

	"github.com/rookery-im/rookery/node/internal/diagnostics"
	"github.com/rookery-im/rookery/node/settings"
)

// newCollector returns the collector of the debug archive, wired to the node's logs, metrics, settings and status.
func newCollector(n *Node) diagnostics.Collector {
	return diagnostics.Collector{
		Logs: &n.recentLogs, Metrics: n.registry, View: n.agent.View,
		About: func(context.Context) (any, error) { return n.about(nil) },
		Settings: func(context.Context) (any, error) {
			return settings.Admin{Live: &n.live, Cluster: n.cluster}.List()
		},
		Status: func(ctx context.Context) (any, error) { return n.overview(ctx) },
	}
}
