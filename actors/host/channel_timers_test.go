package host

import (
	"testing"
	"time"
)

// A channel's log drops a post and its edits after the timer, and a removal still finds what is left.
func TestDisappearedPostLeavesTheLog(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.channel("alice", "left2")
		alice := phones[0]
		before := alice.say(team, "before", nil)
		alice.setTimer(60)
		id := alice.say(team, "secret", nil)
		alice.say(team, lastingEdit, before)
		alice.setTimer(0)
		alice.say(team, secretEdit, id)
		c.must(c.remove("alice", "left2"))
		c.commitAndCrash(1)
		c.jump(20 * time.Minute)
		c.expectNoSecret()

		c.must(c.ask(team, c.removal("alice", team, id)))
		c.after(3 * time.Second)
		phones[1].expectNotices(1)
	})
}
