package host

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const secretReaction, noReaction, laterReaction = `{"reaction":{"emoji":"secret"}}`, `{"reaction":{}}`, `{"reaction":{"emoji":"ok"}}`

// A reaction goes without its target, and devices get the empty reaction that takes it back. One that
// its author has replaced goes without a notice, which would clear the later one.
func TestRemovalOfAReaction(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("alice", "bob2")
		alice, bob := phones[0], phones[1]
		c.link("alice")
		for _, to := range []struct{ alice, bob string }{{"alice", "bob2"}, {team, team}} {
			first, second := bob.say(to.alice, "first", nil), bob.say(to.alice, "second", nil)
			current, replaced := alice.say(to.bob, secretReaction, first), alice.say(to.bob, secretReaction, second)
			alice.say(to.bob, laterReaction, second)
			c.rest()
			for _, id := range [][]byte{replaced, current, current} {
				c.must(c.ask(to.bob, c.removal("alice", to.bob, id)))
			}
		}
		c.after(3 * time.Second)
		c.expectNoSecret()

		connect(c, bob)
		bob.expect("CREATED", laterReaction, noReaction, laterReaction, noReaction)
		if c.stored(1, team, 'H') > 0 {
			c.expectPast("bob2", "CREATED", "first", "second", laterReaction)
		}
	})
}

// Once a group's log has expired, its history still leads to a reaction, to an author's messages, and to who has left.
func TestRemovalsBehindTheLog(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2", "carol")
	target := phones[1].say(team, "stays", nil)
	reaction, spam := phones[0].say(team, secretReaction, target), phones[0].say(team, "spam", nil)
	c.must(c.remove("alice", "carol"))
	c.jump(31 * 24 * time.Hour)
	list := func(part nodepb.ListSent_Part) (ids [][]byte, formerMembers int) {
		m := &nodepb.ListSent{Scope: &storepb.PurgeScope{Author: "alice"}, Part: part}
		sent := c.must(c.ask(team, &nodepb.Ask{Server: true, Body: &nodepb.Ask_ListSent{ListSent: m}})).GetSentList()
		for _, found := range sent.GetMessages() {
			ids = append(ids, found.GetId())
		}
		return ids, len(nodepb.FormerMembers(sent.GetChanges(), 0))
	}

	if ids, _ := list(nodepb.ListSent_WAITING); len(ids) != 0 {
		t.Fatalf("the log still has %x", ids)
	}
	if ids, former := list(nodepb.ListSent_HISTORY); !slices.EqualFunc(ids, [][]byte{spam, reaction}, slices.Equal) || former != 1 {
		t.Errorf("the history lists %x and %d former members", ids, former)
	}

	find := &nodepb.GroupRequest_FindMessage{FindMessage: &nodepb.FindMessage{Id: reaction, KeptReaction: true}}
	if found := c.call("bob2", &nodepb.GroupRequest{Body: find}).GetFoundMessage(); !found.GetForbidden() {
		t.Errorf("a plain member finds %v", found)
	}
	removal := c.removal("alice", team, reaction)
	removal.GetGroup().GetRemoveMessage().Found = c.call("alice", &nodepb.GroupRequest{Body: find}).GetFoundMessage()
	c.must(c.ask(team, removal))
	c.expectNoSecret()
}

// Devices may still have a message that has left a group's log and history, so a purge lists it, once.
func TestPurgeOfExpiredGroupMessages(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		alice := c.team("alice", "bob2")[0]
		brief := alice.draft("brief", nil)
		brief.GetSend().Ttl = 1000
		c.must(c.ask(team, brief))
		alice.say(team, "still in the log", nil)
		c.must(c.ask(team, c.removal("alice", team, alice.say(team, "removed", nil))))
		c.jump(30 * time.Minute)

		m := &nodepb.ListSent{Scope: &storepb.PurgeScope{Author: "alice"}, Part: nodepb.ListSent_RECENT_IDS}
		list := c.must(c.ask(team, &nodepb.Ask{Server: true, Body: &nodepb.Ask_ListSent{ListSent: m}})).GetSentList().GetMessages()
		if len(list) != 1 || !slices.Equal(list[0].GetId(), brief.GetSend().GetId()) {
			t.Errorf("the purge lists %v", list)
		}
	})
}

func (c *chat) askPurge(m *nodepb.PurgeRequest) *nodepb.Answer {
	return c.ask("alice", &nodepb.Ask{Body: &nodepb.Ask_Purge{Purge: m}})
}

// purgedOrders returns the orders that alice's purge would now take from bob's mailbox.
func (c *chat) purgedOrders() (orders []uint64) {
	m := &nodepb.ListSent{Scope: c.askPurge(&nodepb.PurgeRequest{}).GetPurge().GetScope(), Peer: "alice"}
	for _, found := range c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_ListSent{ListSent: m}})).GetSentList().GetMessages() {
		orders = append(orders, found.GetOrder())
	}
	return orders
}

// A purge takes one account's messages up to the end of its ban, whatever happens to the name meanwhile.
func TestPurgeScope(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	c.register("bob2")
	send := func(p *phone) {
		c.rest()
		p.say("bob2", "hi", nil)
		c.rest()
	}
	start := func() *storepb.Purge { return c.must(c.askPurge(&nodepb.PurgeRequest{Start: true})).GetPurge() }
	expect := func(when string, want ...uint64) {
		t.Helper()
		if got := c.purgedOrders(); !slices.Equal(got, want) {
			t.Errorf("%s: the purge takes the orders %v, want %v", when, got, want)
		}
	}
	if got := c.askPurge(&nodepb.PurgeRequest{Start: true}).GetFault(); got.GetCode() != string(fault.NotFound) {
		t.Errorf("purging a name that was never registered: %v", got)
	}
	send(c.register("alice"))
	c.deleteAccount("alice")
	alice := c.register("alice")
	send(alice)

	c.ban("alice", true)
	first := start()
	if start().GetRun() != first.GetRun() || c.stored(1, "", mailbox.Job) != 1 {
		t.Error("a repeated start does not leave the running purge alone")
	}
	expect("with a former owner", 2)

	c.ban("alice", false)
	send(alice)
	expect("after an unban", 2)

	c.ban("alice", true)
	start()
	c.manage("alice", &nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: true}, BannedUntil: c.now + 5000})
	c.jump(time.Minute)
	send(alice)
	expect("after a ban has ended by itself", 2, 3)

	c.manage("alice", &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}})
	second := start()
	expect("started again after a deletion", 2, 3, 4)
	late := &storepb.Purge{Run: first.GetRun(), Done: true}
	if !c.askPurge(&nodepb.PurgeRequest{Progress: late}).GetPurge().Running() || second.GetRun() == first.GetRun() {
		t.Error("the first run has ended the second")
	}

	send(c.register("alice"))
	expect("with a next owner", 2, 3, 4)
}
