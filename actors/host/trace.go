package host

import (
	"github.com/rookery-im/rookery/internal/observe"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// traceParking notes in the open batch what becomes of a step for a quarantined actor. A step that
// carries no message is named by its body, such as watermark for a receipt.
func (s *Shard) traceParking(what observe.What, step *storepb.Step) {
	if !s.cfg.Tracer.Traced().Anyone() {
		return
	}

	e := observe.Event{What: what, To: step.GetTo(), User: step.GetTo()}
	if m := step.MessageCopy(); m != nil {
		e = observe.OfMessage(what, step.GetTo(), m)
	}
	e.Reason = "quarantined"
	fields := step.ProtoReflect()
	if body := fields.WhichOneof(fields.Descriptor().Oneofs().ByName("body")); body != nil {
		e.Reason += ": " + string(body.Name())
	}
	s.batches.open.events = append(s.batches.open.events, e)
}
