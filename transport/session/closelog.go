package session

import (
	"strings"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/transport/ws"
)

// closeLog keeps recently closed connections in memory. Each kind of close has its own ring buffer, so that neither
// a flood of unauthenticated clients nor routine disconnects overwrite the closes that users complain about.
type closeLog [closeKinds]struct {
	entries []observe.Connection // up to limits.RecentCloses
	oldest  int                  // index of the oldest entry, once the buffer is full
}

const (
	anonymousClose = iota // the client had not authenticated
	everydayClose         // the client has left, or lost its network
	otherClose
	closeKinds
)

func kindOfClose(c *observe.Connection) int {
	if c.User == "" {
		return anonymousClose
	}
	switch c.Code {
	case ws.CloseNormal, ws.CloseGoingAway, ws.CloseNoCode, ws.CloseAbnormal, ws.CloseSilent:
		return everydayClose
	}
	return otherClose
}

func (l *closeLog) add(c observe.Connection) {
	ring := &l[kindOfClose(&c)]
	if len(ring.entries) < limits.RecentCloses {
		ring.entries = append(ring.entries, c)
		return
	}
	ring.entries[ring.oldest] = c
	ring.oldest = (ring.oldest + 1) % limits.RecentCloses
}

// CloseCursor is a position in a pass over the recently closed connections. The zero value is the start.
type CloseCursor struct{ kind, next int }

// AppendCloses continues a pass over the recently closed connections. It appends up to
// limits.ConnectionStep of them, in no particular order.
func (g *Gateway) AppendCloses(list []observe.Connection, at *CloseCursor) (_ []observe.Connection, more bool) {
	rest := g.closes[at.kind].entries[at.next:]
	n := min(len(rest), limits.ConnectionStep)
	if at.next += n; n == len(rest) {
		*at = CloseCursor{kind: at.kind + 1}
	}
	return append(list, rest[:n]...), at.kind < closeKinds
}

// NoteClose records why a connection has ended, unless the session closed the connection itself.
// Call NoteClose before Closed.
func (g *Gateway) NoteClose(conn uint64, code uint16, cause string) {
	if s := g.table.byConn[conn]; s != nil && s.closeNoted {
		return
	}
	g.readClock()
	if c, ok := g.table.describe(conn); ok {
		g.recordClose(c, code, cause)
	}
}

// noteClose records why a session ends, unless a cause is already recorded. The user is passed separately, because a
// refused session never has its user set.
func (g *Gateway) noteClose(s *session, user string, device uint32, code uint16, cause string) {
	if s.closeNoted {
		return
	}
	s.closeNoted = true
	g.readClock()
	g.recordClose(g.table.describePeer(s.peer, s.enc, user, device), code, cause)
}

func (g *Gateway) recordClose(c observe.Connection, code uint16, cause string) {
	if code == CloseMalformed {
		cause = "a malformed frame" // the decoder's error may quote the frame
	}
	if len(cause) > limits.CloseReason {
		cause = strings.Clone(strings.ToValidUTF8(cause[:limits.CloseReason], ""))
	}
	c.ClosedAt, c.Code, c.Reason = g.at.UTC(), code, cause
	g.closes.add(c)
	g.tracer.Note(observe.Event{What: observe.Closed, User: c.User, Device: c.Device, Code: code, Reason: cause})
}
