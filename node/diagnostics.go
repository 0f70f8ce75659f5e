package node

import (
	"context"

	"github.com/rookery-im/rookery/node/internal/diagnostics"
	"github.com/rookery-im/rookery/node/settings"
)

// newCollector connects the debug archive to the parts of a node.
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
