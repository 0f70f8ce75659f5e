package host

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// channel makes team a channel of the first user.
func (c *chat) channel(owner string, subscribers ...string) []*phone {
	phones := []*phone{c.register(owner)}
	c.must(c.call(owner, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: &nodepb.CreateGroup{Channel: true}}}))
	for _, name := range subscribers {
		phones = append(phones, c.register(name))
		c.must(c.set(owner, name, nil))
	}
	return phones
}

func (p *phone) expectNotices(want int) {
	p.chat.t.Helper()
	p.shown = nil
	p.waiting()
	if got := len(slices.DeleteFunc(p.shown, func(s string) bool { return s != removalNotice })); got != want {
		p.chat.t.Errorf("%s has %d notices, want %d", p.origin.GetUser(), got, want)
	}
}

func (c *chat) formerRows() int {
	return c.stored(1, team, 'L') + c.stored(1, team, 'T') + c.stored(1, team, 'W') + c.stored(1, team, 'Y')
}

// Whoever may have a post, and can no longer read its removal in the log, gets that in the mailbox.
func TestRemovalReachesFormerSubscribers(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := append(c.channel("alice", "before", "left2", "returns", "behind", "stays"), c.register("after"))
		alice := phones[0]
		alice.send("first")
		c.must(c.remove("alice", "before"))
		id := alice.say(team, "secret", nil)
		c.must(c.set("alice", "after", nil))
		alice.send("last")
		for _, user := range []string{"left2", "returns", "after"} {
			c.must(c.remove("alice", user))
		}
		for range 2 {
			c.start(team, c.removal("alice", team, id))
			c.commitAndCrash(1)
		}
		c.must(c.set("alice", "returns", nil))
		c.must(c.remove("alice", "behind"))
		c.rest()
		for i, want := range []int{0, 0, 1, 1, 1, 0, 0} {
			phones[i].expectNotices(want)
		}

		c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}))
		c.after(3 * time.Second)
		phones[3].expectNotices(1)
		phones[5].expectNotices(1)
		c.expectForgotten()
	})
}

// The notices take several steps, and the store lacks a subscriber that left in the removal's batch.
func TestRemovalReachesManyFormerSubscribers(t *testing.T) {
	c := chatKeeping(t, 0)
	var names []string
	for i := range limits.ChannelErase + 2 {
		names = append(names, fmt.Sprint("user", i))
	}
	phones := c.channel("alice", names...)
	removal := c.removal("alice", team, phones[0].say(team, "secret", nil))
	for _, name := range names {
		leave := &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: name}}
		c.start(team, &nodepb.Ask{Asker: name, Body: &nodepb.Ask_Group{Group: &nodepb.GroupRequest{Account: c.accounts[name], Body: leave}}})
	}
	c.start(team, removal)
	c.must(phones[0].send("causes a tick"))
	c.after(3 * time.Second)
	for _, p := range phones[1:] {
		p.expectNotices(1)
	}
}

// A channel knows a former subscriber for as long as it has a post that can be removed.
func TestFormerSubscribersAreForgotten(t *testing.T) {
	for _, keep := range []uint64{0, uint64((3 * time.Hour).Milliseconds()), actor.Forever} {
		c := chatKeeping(t, keep)
		phones := c.channel("alice", "bob2")
		id := phones[0].say(team, "secret", nil)
		c.must(c.remove("alice", "bob2"))
		if c.jump(2 * time.Hour); keep != 0 {
			c.must(c.ask(team, c.removal("alice", team, id)))
			c.rest()
			phones[1].expectNotices(1)
		}
		c.jump(4 * time.Hour)
		if c.rest(); (c.formerRows() != 0) != (keep == actor.Forever) {
			t.Errorf("with a history of %d ms, %d rows are left", keep, c.formerRows())
		}
	}
}

// A channel keeps only its last removals in memory. A subscriber whose device was offline for more of them gets
// them all when it leaves, in order and once, also if the leader changes meanwhile.
func TestLeavingSubscriberGetsEveryRemoval(t *testing.T) {
	const removals = limits.ChannelPostRemovals + 10
	c := newChat(t, 2*removals)
	phones := append(c.channel("alice", "first", "second", "stays"), c.register("late1"))
	for i := range removals {
		if i == removals-1 {
			c.must(c.set("alice", "late1", nil))
		}
		c.must(c.ask(team, c.removal("alice", team, phones[0].say(team, "secret", nil))))
		c.after(10 * time.Millisecond)
	}
	for _, user := range []string{"first", "second", "late1"} {
		c.must(c.remove("alice", user))
	}
	c.commitAndCrash(1)
	for i, want := range []int{0, removals, removals, 0, 1} {
		phones[i].expectRemovalsInOrder(want)
	}

	c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}))
	c.after(3 * time.Second)
	phones[3].expectRemovalsInOrder(removals)
	c.jump(user.DefaultSettings().TimeToLive)
	c.expectForgotten()
}

// expectRemovalsInOrder reads every page of the mailbox.
func (p *phone) expectRemovalsInOrder(want int) {
	p.chat.t.Helper()
	user, list := p.origin.GetUser(), &nodepb.List{Limit: 100}
	var orders []uint64
	for {
		entries := p.chat.ask(user, &nodepb.Ask{Asker: user, Device: p.origin.GetDevice(), Body: &nodepb.Ask_List{List: list}}).GetPage().GetEntries()
		if len(entries) == 0 {
			break
		}
		for _, e := range entries {
			if m := e.GetMessage(); m.GetRemovedBy() != "" {
				orders = append(orders, m.GetOrder())
			}
		}
		list = &nodepb.List{Limit: 100, After: entries[len(entries)-1].GetSeq()}
	}
	if got := len(orders); got != want || !slices.IsSorted(orders) || len(slices.Compact(orders)) != got {
		p.chat.t.Errorf("%s has %d removals, want %d in order: %v", user, got, want, orders)
	}
}
