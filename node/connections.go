package node

import (
	"cmp"
	"context"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/session"
)

// listingStep runs on a loop, and appends a bounded number of its connections to batch.
type listingStep func(batch []observe.Connection) (_ []observe.Connection, more bool)

// walkConnections implements observer.Config.Connections. Each loop takes at most one step in a round.
func (s loopSet) walkConnections(ctx context.Context, closed bool, visit func([]observe.Connection)) error {
	errs := make([]error, len(s))
	var walking sync.WaitGroup
	for i, l := range s {
		walking.Go(func() {
			step := openConnections(l)
			if closed {
				step = recentCloses(l)
			}
			batch := make([]observe.Connection, 0, limits.ConnectionStep)
			for more := true; more; {
				if errs[i] = l.call(ctx, func() error { batch, more = step(batch[:0]); return nil }); errs[i] != nil {
					return
				}
				visit(batch)
			}
		})
	}
	walking.Wait()
	return cmp.Or(errs...)
}

// openConnections walks the sockets and not the sessions, which change their place when they hibernate or wake.
// So a connection that stays open is listed exactly once.
func openConnections(l *loop) listingStep {
	var cursor conns.Cursor
	var streams []uint64
	moreSockets := true
	return func(batch []observe.Connection) ([]observe.Connection, bool) {
		prefix := l.idPrefix()
		if !moreSockets {
			n := min(len(streams), limits.ConnectionStep)
			for _, id := range streams[:n] {
				batch = l.sessions.AppendConnection(batch, prefix.Stream(id))
			}
			streams = streams[n:]
			return batch, len(streams) > 0
		}

		var sockets []conns.ID
		sockets, moreSockets = l.conns.ListSome(&cursor, limits.ConnectionStep)
		for _, id := range sockets {
			batch = l.sessions.AppendConnection(batch, prefix.Connection(uint64(id)))
		}
		if !moreSockets && l == l.node.first {
			streams = l.node.streams.IDs()
		}
		return batch, moreSockets || len(streams) > 0
	}
}

func recentCloses(l *loop) listingStep {
	var cursor session.CloseCursor
	return func(batch []observe.Connection) ([]observe.Connection, bool) {
		return l.sessions.AppendCloses(batch, &cursor)
	}
}
