package host

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A flood that was delivered needs more notices than a mailbox has entries. Every removal that
// succeeds must reach the device, and others must still be able to write to it.
func TestRemovalOfADeliveredFlood(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	alice, bob, carol := c.register("alice"), c.register("bob2"), c.register("carol")
	connect(c, bob)
	var ids [][]byte
	for i := range 50 {
		if ids = append(ids, alice.say("bob2", "secret", nil)); i%10 == 9 {
			bob.ack()
			c.after(time.Second)
		}
	}
	bob.disconnect()
	bob.shown = nil
	for i, id := range ids {
		f := c.ask("bob2", c.removal("alice", "bob2", id)).GetFault()
		if (f.GetCode() == string(fault.MailboxFull)) != (i >= 20) {
			t.Fatalf("the author's removal %d: %v", i, f)
		}
		ask := c.removal("alice", "bob2", id)
		ask.Server, ask.GetRemoveMessage().By = true, "*"
		c.must(c.ask("bob2", ask))
	}
	c.crash(2)
	carol.say("bob2", "hello", nil)
	connect(c, bob)
	bob.expect(append(slices.Repeat([]string{removalNotice}, len(ids)), "hello")...)
	c.expectNoSecret()
}

// If all references of a full mailbox are removed, its device has nothing to ack that would make space.
func TestRemovalOfAFloodThatFillsAMailbox(t *testing.T) {
	for _, polls := range []bool{false, true} {
		c := chatKeeping(t, 0)
		phones := c.team("alice", "bob2")
		alice, bob := phones[0], phones[1]
		connect(c, bob)
		bob.ack()
		c.after(2 * time.Second)
		acked, id := bob.written, alice.say(team, "secret", nil)
		for range 39 {
			alice.say(team, secretEdit, id)
		}
		c.rest()
		bob.disconnect()
		bob.shown, bob.written = nil, acked
		c.must(c.ask(team, c.removal("alice", team, id)))
		alice.send("later")
		c.rest()
		for i := 0; polls && i < 2; i++ {
			list := &nodepb.Ask{Asker: "bob2", Device: 1, Body: &nodepb.Ask_List{List: &nodepb.List{After: bob.written, Limit: 100}}}
			for _, e := range c.ask("bob2", list).GetPage().GetEntries() {
				bob.show(e)
			}
		}
		if !polls {
			connect(c, bob)
			c.rest()
		}
		bob.expect(removalNotice, "later")
	}
}

// An author must not save a message, or silence its removal, by using its id again on other devices.
func TestRemovalOfAnIDThatWasUsedAgain(t *testing.T) {
	for _, to := range []string{"bob2", team} {
		withAndWithoutHistory(t, func(t *testing.T, c *chat) {
			phones := c.team("alice", "bob2")
			bob, id := phones[1], phones[0].draft("secret", nil).GetSend().GetId()
			for _, kind := range []clientpb.Kind{clientpb.Kind_ENCRYPTED, clientpb.Kind_TEXT, clientpb.Kind_ENCRYPTED} {
				ask := c.link("alice").draft("secret", nil)
				ask.GetSend().Id, ask.GetSend().Kind = id, uint32(kind)
				c.must(c.ask(to, ask))
			}
			c.must(c.ask(to, c.removal("alice", to, id)))
			c.after(2 * time.Second)
			c.expectNoSecret()
			if connect(c, bob); !slices.Contains(bob.shown, removalNotice) {
				t.Errorf("in %s, bob2 was shown %q", to, bob.shown)
			}
		})
	}
}

// A history must note a removal that follows the author's own deletion, or every repeat reaches all members.
func TestRemovalOfADeletedMessageIsSentOnce(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2")
	id := phones[0].say(team, "secret", nil)
	phones[0].say(team, removalNotice, id)
	for range 2 {
		c.must(c.ask(team, c.removal("alice", team, id)))
		c.commitAndCrash(1)
	}
	connect(c, phones[1])
	phones[1].expect("CREATED", removalNotice, removalNotice)
}

// A removal reaches the author's own devices, or else is refused until they have made space.
func TestRemovalWithTooManyCopies(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	alice, bob := c.register("alice"), c.register("bob2")
	connect(c, bob)
	var id []byte
	for i := range 81 {
		id = alice.say("bob2", "secret", nil)
		if f := c.ask("bob2", c.removal("alice", "bob2", id)).GetFault(); (f.GetReason() == fault.ReasonOwnCopies) != (i == 80) {
			t.Fatalf("removal %d: %v", i, f)
		}
		bob.ack()
		c.after(time.Second)
	}
	connect(c, alice)
	alice.ack()
	c.after(time.Second)
	c.must(c.ask("bob2", c.removal("alice", "bob2", id)))
	alice.expect(slices.Repeat([]string{removalNotice}, 81)...)
}
