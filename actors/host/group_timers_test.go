package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (p *phone) setTimer(seconds int) string {
	payload := fmt.Sprintf(`{"timer":{"seconds":%d}}`, seconds)
	p.say(team, payload, nil)
	return payload
}

// fetch connects devices, which ack all that waits and go offline again.
func (c *chat) fetch(phones ...*phone) {
	for _, p := range phones {
		connect(c, p)
		p.ack()
		c.after(2 * time.Second)
		p.disconnect()
	}
}

// expectLog reads the group's log as a member.
func (c *chat) expectLog(user string, want ...string) {
	c.t.Helper()
	p := &phone{chat: c, origin: &nodepb.Origin{User: user}}
	for _, e := range c.call(user, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: &nodepb.GroupHistory{Limit: 100}}}).GetPage().GetEntries() {
		p.show(e)
	}
	p.expect(want...)
}

// A timer does not end a delivery, but only the copy that waits outlives it. Edits follow their target, whatever the timer is by then.
func TestDisappearedMessageLeavesTheLog(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		const lasting = `{"edit":{"text":"stays"}}`
		phones := c.team("alice", "bob2")
		alice, bob := phones[0], phones[1]
		before := alice.say(team, "before", nil)
		on := alice.setTimer(60)
		id := alice.say(team, "secret", nil)
		alice.say(team, lasting, before)
		off := alice.setTimer(0)
		alice.say(team, secretEdit, id)
		c.fetch(alice)
		c.crash(1)
		c.jump(20 * time.Minute)

		c.expectLog("alice", "CREATED", "before", on, lasting, off)
		c.expectPast("alice", "CREATED", "before", lasting, on, off)
		c.fetch(bob)
		bob.expect("CREATED", "before", on, "secret", lasting, off, secretEdit)
		c.expectNoSecret()
	})
}

// A shard that was cut off still gets the message itself.
func TestDisappearedMessageWaitsForItsBranch(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2")
	on := phones[0].setTimer(60)
	c.rest()
	c.shards[2].Follow()
	phones[0].say(team, "secret", nil)
	c.jump(20 * time.Minute)
	c.crash(2)
	c.after(5 * time.Second)
	c.fetch(phones...)
	phones[1].expect("CREATED", on, "secret")
	c.jump(10 * time.Minute)
	c.expectNoSecret()
}

// The log still knows where the waiting copies of a message and its edits are.
func TestRemovalOfADisappearedMessage(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("alice", "bob2")
		alice, bob := phones[0], phones[1]
		on := alice.setTimer(60)
		id := alice.say(team, "secret", nil)
		alice.say(team, secretEdit, id)
		c.jump(20 * time.Minute)
		c.must(c.ask(team, c.removal("alice", team, id)))
		c.expectNoSecret()
		c.fetch(bob)
		bob.expect("CREATED", on, removalNotice)
	})
}

// A former member that never returns holds back only what it may read.
func TestDisappearedMessageLeavesBehindAFormerMember(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2", "gone2", "late2")
	alice, bob, gone, late := phones[0], phones[1], phones[2], phones[3]
	on := alice.setTimer(60)
	c.must(c.remove("alice", "gone2"))
	alice.say(team, "secret", nil)
	c.fetch(late)
	alice.say(team, "for late2", nil)
	c.must(c.remove("alice", "late2"))
	alice.say(team, "secret 3", nil)
	c.fetch(alice, bob)
	c.jump(20 * time.Minute)
	c.expectNoSecret()

	late.shown = nil
	c.fetch(gone, late)
	gone.expect("CREATED", on, "REMOVED")
	late.expect("for late2", "REMOVED")
}

// A timer that was set while the clock was a day ahead ends the messages after the correction, and no earlier ones.
func TestTimerSetByAWrongClock(t *testing.T) {
	const day = 24 * 3_600_000
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2")
	alice, bob := phones[0], phones[1]
	alice.say(team, "before", nil)
	c.fetch(alice, bob)

	c.now += day
	alice.setTimer(60)
	alice.say("bob2", minuteTimer, nil)
	c.now -= day
	c.commitAndCrash(1) // the group forgets the rate of its deliveries

	alice.say(team, "secret", nil)
	alice.say("bob2", "secret", nil)
	c.fetch(alice, bob)
	c.jump(20 * time.Minute)
	c.expectPast("alice", "CREATED", "before", minuteTimer)
	c.expectNoSecret()
}
