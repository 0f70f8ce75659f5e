package host

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A device that was restored from a copy resends messages that have left the idempotency window.
// One that was removed must not come back, whichever kind of id the device makes.
func TestRemovedMessageIsNotAcceptedAgain(t *testing.T) {
	for name, idOf := range map[string]func(n int) []byte{
		"time-based": func(n int) []byte { return []byte{5: byte(n), 6: 0x70, 8: 0x80, 15: 0} },
		"random":     func(n int) []byte { return []byte{0: byte(255 - n), 6: 0x40, 8: 0x80, 15: 0} },
	} {
		for _, to := range []string{"bob2", team} {
			t.Run(name+" to "+to, func(t *testing.T) {
				withAndWithoutHistory(t, func(t *testing.T, c *chat) {
					phones := c.team("alice", "bob2")
					connect(c, phones...)
					send := func(n int, text string) *nodepb.Answer {
						ask := phones[0].draft(text, nil)
						ask.GetSend().Id = idOf(n)
						defer phones[1].ack()
						return c.ask(to, ask)
					}
					c.must(send(0, "secret"))
					c.must(c.ask(to, c.removal("alice", to, idOf(0))))
					for n := range limits.IdempotencyWindow {
						c.must(send(n+2, "later"))
						c.after(time.Second)
					}
					c.crash(1)
					c.crash(2)
					if f := send(0, "secret").GetFault(); f.GetCode() != string(fault.FailedPrecondition) || f.GetRetryable() {
						t.Errorf("the resend gets %v", f)
					}
					c.expectNoSecret()
					c.must(send(1, "an id that is merely low"))
				})
			})
		}
	}
}
