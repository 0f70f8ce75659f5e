package observer

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/observe"
)

// local is this node as a source.
type local struct {
	Shards
	*observe.Meter
	tracer      *observe.Tracer
	inspections chan struct{} // slots, because they share the store's readers with actors
}

func (l local) Inspect(ctx context.Context, id string) ([]observe.Actor, error) {
	select {
	case l.inspections <- struct{}{}:
		defer func() { <-l.inspections }()
		return l.Shards.Inspect(ctx, id)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l local) Trace(ctx context.Context, user string, period time.Duration, emit func([]observe.Event) error) error {
	trace, err := l.tracer.Start(user)
	if err != nil {
		return err
	}
	defer l.tracer.Stop(trace)

	end := time.After(period)
	for {
		if err := emit(trace.Take()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-end:
			return emit(trace.Take())
		case <-time.After(limits.TraceEvery):
		}
	}
}
