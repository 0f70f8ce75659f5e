package host

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
)

// An edit cannot be removed without its target, so the answer must not say that it was.
func TestRemovalOfAnEditIsRefused(t *testing.T) {
	for _, tc := range []struct {
		where string
		keep  uint64
		age   time.Duration
	}{{"mailbox", 0, time.Second}, {"history", actor.Forever, 31 * 24 * time.Hour}} {
		c := chatKeeping(t, tc.keep)
		alice, _ := c.register("alice"), c.register("bob2")
		edit := alice.say("bob2", secretEdit, alice.say("bob2", "hi", nil))
		c.jump(tc.age)
		if got := c.ask("bob2", c.removal("alice", "bob2", edit)); got.GetFault().GetCode() != fault.NoSuchMessage().GetCode() {
			t.Errorf("removing an edit from the %s: %v", tc.where, got)
		}
	}
}
