package node

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/session"
)

// listingStep runs on an event loop, and appends a bounded number of that loop's connections to batch.
type listingStep func(batch []observe.Connection) (_ []observe.Connection, more bool)

// walkConnections implements observer.Config.Connections. Each event loop runs at most one listingStep per iteration.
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

// A step that lists open connections ends after limits.ConnectionStep connections. On a slow processor it ends earlier,
// once it has run for listingTime.
const (
	listingTime  = 2 * time.Millisecond
	listingChunk = 128 // connections between two checks of listingTime
)

// openConnections returns a listingStep for the loop's open connections. The step iterates over sockets instead of sessions,
// because a session's record moves when the session hibernates or wakes. A connection that stays open is therefore listed
// exactly once.
func openConnections(l *loop) listingStep {
	pass := connectionPass{loop: l, moreSockets: true}
	return func(batch []observe.Connection) ([]observe.Connection, bool) {
		begin := time.Now()
		for range limits.ConnectionStep / listingChunk {
			for _, conn := range pass.nextChunk() {
				batch = l.sessions.AppendConnection(batch, conn)
			}
			if !pass.more() || time.Since(begin) >= listingTime {
				break
			}
		}
		return batch, pass.more()
	}
}

// connectionPass yields the ids of a loop's WebSockets, and then those of its event streams.
type connectionPass struct {
	loop        *loop
	cursor      conns.Cursor
	moreSockets bool
	streams     []uint64
}

func (p *connectionPass) more() bool { return p.moreSockets || len(p.streams) > 0 }

func (p *connectionPass) nextChunk() []uint64 {
	l, ids := p.loop, make([]uint64, 0, listingChunk)
	prefix := l.idPrefix()
	if !p.moreSockets {
		for _, id := range p.streams[:min(len(p.streams), listingChunk)] {
			ids = append(ids, prefix.Stream(id))
		}
		p.streams = p.streams[len(ids):]
		return ids
	}

	var sockets []conns.ID
	sockets, p.moreSockets = l.conns.ListSome(&p.cursor, listingChunk)
	for _, id := range sockets {
		ids = append(ids, prefix.Connection(uint64(id)))
	}
	if !p.moreSockets && l == l.node.first {
		p.streams = l.node.streams.IDs()
	}
	return ids
}

func recentCloses(l *loop) listingStep {
	var cursor session.CloseCursor
	return func(batch []observe.Connection) ([]observe.Connection, bool) {
		return l.sessions.AppendCloses(batch, &cursor)
	}
}
