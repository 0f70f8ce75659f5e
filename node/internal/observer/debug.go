package observer

import (
	"context"
	"slices"
	"sync"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/node/internal/diagnostics"
)

// debugPath is where a node serves its diagnostics.Bundle to other nodes.
const debugPath = "/actors/debug"

// Debug returns the debug archive of all nodes that answer.
func (o *Observer) Debug(ctx context.Context) ([]byte, error) {
	collectOwn := sync.OnceValues(func() (diagnostics.Bundle, error) { return o.cfg.Diagnostics.Collect(ctx, true) })
	answers, failures, askErr := askAll(ctx, o, limits.DebugCollect, func(ctx context.Context, s source) (diagnostics.Bundle, error) {
		if other, isRemote := s.(remote); isRemote {
			return get[diagnostics.Bundle](ctx, other, debugPath)
		}
		return collectOwn()
	})
	own, err := collectOwn()
	if err != nil {
		return nil, err
	}

	view := o.cfg.View()
	self, _ := view.Node(o.cfg.Node)
	bundles := map[uint16]diagnostics.Bundle{self.Number: own}
	for _, a := range answers {
		bundles[a.node] = a.value
	}
	if askErr != nil && view != nil { // this node is stopping or was removed, so the archive has only its own files
		for _, m := range view.Members {
			if m.Node != o.cfg.Node {
				failures = append(failures, observe.Failure{Node: m.Number, Error: "the queried node got no responses: " + askErr.Error()})
			}
		}
	}
	return diagnostics.Merge(view, self.Number, bundles, failures)
}

// collectForPeer collects this node's bundle for another node. Only the first limits.DebugStatusNodes members add
// status.json to their bundles. Building that file queries every node, so the number of requests would otherwise be
// quadratic in the size of the cluster.
func (o *Observer) collectForPeer(ctx context.Context) (diagnostics.Bundle, error) {
	position := 0
	if view := o.cfg.View(); view != nil {
		position = slices.IndexFunc(view.Members, func(m control.Member) bool { return m.Node == o.cfg.Node })
	}
	return o.cfg.Diagnostics.Collect(ctx, position < limits.DebugStatusNodes)
}
