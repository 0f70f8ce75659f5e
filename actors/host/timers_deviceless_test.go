package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const minuteTimer, noTimer, lastingEdit = `{"timer":{"seconds":60}}`, `{"timer":{"seconds":0}}`, `{"edit":{"text":"stays"}}`

func (p *phone) logOut() {
	p.chat.manage(p.origin.GetUser(), &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: p.origin.GetDevice()}})
}

// Nobody waits for a message that has disappeared before a member had a device. The rest of its backlog
// stays, and the sender learns which orders never arrived.
func TestMemberWithoutADeviceKeepsNoDisappearedMessage(t *testing.T) {
	for name, pause := range map[string]time.Duration{"the branch has deleted it": 20 * time.Minute, "the branch still has it": 2 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, 0)
			phones := c.team("alice", "bob2")
			alice := phones[0]
			phones[1].logOut()
			before := alice.say(team, "before", nil)
			alice.setTimer(60)
			id := alice.say(team, "secret", nil) // order 4
			alice.say(team, lastingEdit, before)
			alice.say(team, secretEdit, id)
			later := alice.setTimer(3000)
			last := alice.send("not yet").GetSent().GetOrder()
			c.fetch(alice)
			c.commitAndCrash(2)
			if c.jump(pause); pause > 15*time.Minute {
				c.expectNoSecret()
			}

			bob := c.link("bob2")
			c.fetch(bob, alice)
			bob.expect("CREATED", "before", minuteTimer, lastingEdit, later, "not yet")
			if lost := alice.receipt.GetUndelivered(); alice.receipt.GetDelivered() != last || ranges.Count(lost, 1, last) != 2 || !ranges.Contains(lost, 4) || !ranges.Contains(lost, 6) {
				t.Errorf("receipt %v", alice.receipt)
			}
		})
	}
}

// The copy that a bot shares with a device goes when that device has it, however late.
func TestDisappearedMessageWaitsOnlyForDevices(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.openOld("group-of-four", "alice", "bob2", "bot2", "gone2") // so only their own rows tell of the devices that stay away
	alice, bob, gone := phones[0], phones[1], phones[3]
	phones[2].logOut()
	alice.setTimer(60)
	alice.send("for gone2")
	c.must(c.remove("alice", "gone2"))
	alice.send("secret")
	c.fetch(alice)
	c.jump(20 * time.Minute)
	c.commitAndCrash(2)
	c.jump(10 * time.Minute)

	c.fetch(bob)
	bob.expect("CREATED", minuteTimer, "for gone2", "REMOVED", "secret")
	c.expectNoSecret()
	c.fetch(gone)
	gone.expect("CREATED", minuteTimer, "for gone2", "REMOVED")
	if n := c.stored(2, group.BranchID(team), mailbox.Entry); n != 3 {
		t.Errorf("the branch has %d entries for the bot", n)
	}
}

// A message stops waiting with the last device, whether or not the mailbox refers to it. The next device's
// ack must not count for it.
func TestDisappearedMessageLeavesWithTheLastDevice(t *testing.T) {
	for name, online := range map[string]bool{"in the mailbox": true, "only in the branch": false} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, 0)
			phones := c.team("alice", "bob2")
			alice, bob := phones[0], phones[1]
			if online {
				connect(c, bob)
			}
			alice.setTimer(60)
			alice.setTimer(60) // a page that ended with the message would drop its reference too
			secret := alice.send("secret").GetSent().GetOrder()
			alice.setTimer(0)
			if c.fetch(alice); online {
				bob.disconnect()
			}
			c.jump(20 * time.Minute)
			c.jump(10 * time.Minute)
			bob.logOut()
			c.after(3 * time.Second)
			c.expectNoSecret()

			bob = c.link("bob2")
			c.fetch(bob, alice)
			bob.expect("CREATED", minuteTimer, minuteTimer, noTimer)
			if r := alice.receipt; r.GetDelivered() != secret+1 || !ranges.Contains(r.GetUndelivered(), secret) {
				t.Errorf("receipt %v", r)
			}
		})
	}
}

// More messages than one step deletes become free at once, in more ranges than the branch lists.
func TestLongBacklogOfDisappearedMessagesLeavesABranch(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2")
	phones[0].setTimer(60)
	for i := range 1100 {
		c.now += 5 // the group's rate
		if id := phones[0].say(team, "secret", nil); i%10 == 0 {
			phones[0].say(team, `{"reaction":{"emoji":"stays"}}`, id)
		}
	}
	c.jump(20 * time.Minute)
	c.after(3 * time.Second)
	phones[1].logOut()
	c.after(3 * time.Second)
	if n := c.stored(2, group.BranchID(team), mailbox.Entry); n != 2+110 {
		t.Errorf("the branch has %d entries", n)
	}
}

// A direct message disappears from the mailbox of a user without a device, also behind a summary.
func TestUserWithoutADeviceKeepsNoDisappearedMessage(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		alice := c.register("alice")
		c.register("bob2").logOut()
		before := alice.say("bob2", "before", nil)
		alice.say("bob2", minuteTimer, nil)
		id := alice.say("bob2", "secret", nil)
		alice.say("bob2", lastingEdit, before)
		alice.say("bob2", noTimer, nil)
		alice.say("bob2", secretEdit, id)
		for range 4 {
			alice.say("bob2", "after", nil)
		}
		if c.stored(2, "bob2", mailbox.Summary) == 0 {
			t.Fatal("the mailbox has no summary")
		}
		c.commitAndCrash(2)
		c.jump(20 * time.Minute)
		c.expectNoSecret()

		bob := c.link("bob2")
		c.fetch(bob)
		bob.expect(append([]string{"before", minuteTimer, lastingEdit, noTimer}, slices.Repeat([]string{"after"}, 4)...)...)
		page := c.ask(alice.own(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 10}}})).GetPage().GetEntries()
		if r := page[len(page)-1].GetReceipt(); r.GetDelivered() != 10 || ranges.Count(r.GetUndelivered(), 1, 10) != 2 || !ranges.Contains(r.GetUndelivered(), 3) {
			t.Errorf("receipt %v", r)
		}
	})
}

// A direct message and its sender's copy wait for each device that was linked before the timer ended, and for no other.
func TestDisappearedDirectMessageWaitsOnlyForDevices(t *testing.T) {
	c := chatKeeping(t, 0)
	alice, tablet := c.register("alice"), c.link("alice")
	c.register("bob2").logOut()
	before := alice.say("bob2", "before", nil)
	alice.say("bob2", minuteTimer, nil)
	id := alice.say("bob2", "secret", nil)
	alice.say("bob2", lastingEdit, before)
	alice.say("bob2", secretEdit, id)
	bob := c.link("bob2")
	c.jump(20 * time.Minute)
	c.fetch(bob)
	tablet.waiting()
	for _, p := range []*phone{bob, tablet} {
		p.expect("before", minuteTimer, "secret", lastingEdit, secretEdit)
	}

	linked := c.ask("alice", &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}}).GetLinked()
	late := &phone{chat: c, origin: &nodepb.Origin{User: "alice", Device: linked.GetDevice()}}
	alice.logOut()
	tablet.logOut()
	c.rest()
	c.expectNoSecret()
	c.fetch(late)
	late.expect("before", minuteTimer, lastingEdit)
}

// The copy of a user's own timer can reach its actor after the peer's next message.
func TestTimerAppliesToTheMessageThatOvertookIt(t *testing.T) {
	for name, stored := range map[string]bool{"in an earlier batch": true, "in the same batch": false} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, 0)
			alice, bot := c.register("alice"), c.register("bob2")
			c.fetch(alice)
			bot.logOut()
			alice.say("bob2", "before", nil)
			overtake := func(timer, text string) {
				c.rest()
				c.now++
				c.start("alice", bot.draft(timer, nil))
				for c.loader.finish(0) {
				}
				c.shards[1].Flush()
				c.shards[1].commit()
				late := c.mail
				c.mail = nil
				c.now++
				send := alice.draft(text, nil)
				c.start("bob2", send)
				if c.start("bob2", alice.draft(`{"edit":{"text":"`+text+`"}}`, send.GetSend().GetId())); stored {
					c.settle()
				}
				c.mail = append(late, c.mail...)
				c.after(3 * time.Second)
			}
			overtake(minuteTimer, "secret")
			overtake(noTimer, "after")
			c.commitAndCrash(2)
			c.jump(20 * time.Minute)
			c.expectNoSecret()
			bob := c.link("bob2")
			c.fetch(bob)
			bob.expect("before", "after", `{"edit":{"text":"after"}}`)
		})
	}
}

// The server remembers a device's last 64 ids. An older message that stays keeps its edit, whatever the time in its id.
// The edit of one that disappears goes if the history has that, or else with its own ttl.
func TestEditOfAnOldMessageFollowsIt(t *testing.T) {
	for _, to := range []string{team, "bob2"} {
		t.Run(to, func(t *testing.T) {
			withAndWithoutHistory(t, func(t *testing.T, c *chat) {
				phones := c.team("alice", "bob2")
				alice := phones[0]
				alice.say(to, `{"timer":{"seconds":600}}`, nil)
				timed := alice.say(to, "secret", nil)
				c.after(time.Second)
				queued := alice.draft("written under the timer", nil)
				copy(queued.GetSend().GetId(), mailbox.U64(c.now<<16|0x7000))
				c.after(time.Second)
				alice.say(to, noTimer, nil)
				c.must(c.ask(to, queued))
				for i := range 90 {
					if alice.say(to, "x", nil); i%5 == 4 {
						c.fetch(phones...)
					}
				}
				phones[1].logOut()
				alice.say(to, lastingEdit, queued.GetSend().GetId())
				edit := alice.draft(secretEdit, timed)
				if strings.HasSuffix(t.Name(), "/off") {
					edit.GetSend().Ttl = 600_000
				}
				c.must(c.ask(to, edit))
				c.fetch(alice)
				c.jump(30 * time.Minute)
				c.expectNoSecret()

				bob := c.link("bob2")
				c.fetch(bob)
				bob.expect(lastingEdit)
			})
		})
	}
}
