package host

import (
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// heldAnswer is an actor.AnswerOnceRelayed that waits. If the term ends, its request times out.
type heldAnswer struct {
	answer  *nodepb.Answer
	drained func() (done, leads bool)
	since   uint64 // milliseconds
}

func (r *relay) holdAnswer(answer *nodepb.Answer) {
	r.held = append(r.held, heldAnswer{answer, r.shard.Drain(), r.shard.cfg.Now()})
}

// releaseAnswers sends the held answers whose wait is over.
func (r *relay) releaseAnswers(now uint64) {
	held := r.held
	r.held = nil // a gateway may react with another request
	for _, h := range held {
		switch done, _ := h.drained(); {
		case done:
			r.shard.cfg.Gateway.Deliver(0, h.answer)
		case millis.Elapsed(now, h.since, limits.UnlinkWait):
			late := &nodepb.Answer_Fault{Fault: fault.GroupIsLate()}
			r.shard.cfg.Gateway.Deliver(0, &nodepb.Answer{Request: h.answer.GetRequest(), Body: late})
		default:
			r.held = append(r.held, h)
		}
	}
}
