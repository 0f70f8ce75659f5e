package observer

import (
	"context"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

const usagePath = "/actors/usage"

// Usage measures the disk and memory of all nodes, and lists the largest mailboxes.
func (o *Observer) Usage(ctx context.Context) (observe.Usage, error) {
	answers, failures, err := askAll(ctx, o, limits.UsageTime, func(ctx context.Context, s source) (observe.Usage, error) {
		if other, isRemote := s.(remote); isRemote {
			return get[observe.Usage](ctx, other, usagePath)
		}
		return o.cfg.Usage(ctx)
	})

	all := observe.Usage{Unanswered: failures}
	for _, a := range answers {
		all.Add(a.node, a.value)
	}
	return all, err
}
