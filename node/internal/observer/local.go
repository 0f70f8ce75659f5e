package observer

import (
	"cmp"
	"context"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// local is this node as a source.
type local struct {
	Shards
	*observe.Meter
	tracer *observe.Tracer
	stuck  func() error
	walk   func(ctx context.Context, closed bool, visit func([]observe.Connection)) error
	// inspections is a semaphore that limits concurrent actor inspections and connection listings. An inspection competes
	// with the actors for the store's readers, and a listing takes time on the event loops.
	inspections chan struct{}
}

// Measure fails during an endless step. Only steps that end are counted, so the node would look idle.
func (l local) Measure(ctx context.Context, period time.Duration) (observe.Top, error) {
	top, err := l.Meter.Measure(ctx, period)
	return top, cmp.Or(err, l.stuck())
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
