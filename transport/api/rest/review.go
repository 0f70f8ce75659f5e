package rest

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/review"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Reviewed reports whether the before-send hook judges the caller's messages.
func (c *Call) Reviewed() bool { return c.Hook != nil && !c.ByBackend() }

// Review waits for the hook's verdict. The caller may be banned or unlinked meanwhile, so it must
// be checked again.
func (c *Call) Review(m *nodepb.Send) (*review.Verdict, *nodepb.Fault) {
	if _, f := c.Linked(); f != nil {
		return nil, f
	}
	c.releaseSlot() // the hook bounds its calls, and a slow one must not hold up other routes
	if c.Hook.Timeout() > limits.BeforeSendTimeout {
		defer c.ResetDeadline(limits.AnswerTimeout)
	}
	asked, done := time.Now(), make(chan *review.Verdict, 1)
	c.Hook.Ask(c.Caller.User, c.Caller.Device, m, func(v review.Verdict) { done <- &v })
	v := <-done
	c.HookTime += time.Since(asked)
	return v, c.takeSlot()
}
