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

func (e *env) traceConnected(s *session) {
	e.tracer.Note(observe.Event{What: observe.Connected, User: s.user, Device: s.device})
}
