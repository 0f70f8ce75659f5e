package session

import (
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/observe"
)

// UseTracer reports refused sends and written messages to an operator's traces.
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
