package session

import (
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// UseTracer reports connections, refused sends and written messages to an operator's traces.
func (g *Gateway) UseTracer(t *observe.Tracer) { g.tracer = t }

// traceUnsure notes the sends in flight of a session that closes without their answers.
func (e *env) traceUnsure(s *session) {
	if s.active == nil || !e.tracer.Traced().Anyone() {
		return
	}
	unknown := fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "")
	for _, p := range s.active.pending {
		e.tracer.Refused(s.user, s.device, p.peer, p.id[:], unknown)
	}
}

// TraceClose notes why a connection has ended, unless its session closed it. Call it before Closed.
func (g *Gateway) TraceClose(conn uint64, code uint16, cause string) {
	if !g.tracer.Traced().Anyone() {
		return
	}
	if s := g.table.find(conn); s != nil && s.state != closing {
		g.traceClosed(s.user, s.device, code, cause)
	}
}

func (e *env) traceConnected(s *session) {
	e.tracer.Note(observe.Event{What: observe.Connected, User: s.user, Device: s.device})
}

// traceClosed notes nothing before a valid token has named the user.
func (e *env) traceClosed(user string, device uint32, code uint16, cause string) {
	if code == CloseMalformed {
		cause = "a malformed frame" // the decoder's reason may quote it
	}
	e.tracer.Note(observe.Event{What: observe.Closed, User: user, Device: device, Code: code, Reason: cause})
}
