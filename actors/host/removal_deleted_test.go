package host

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/internal/oldrows"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (c *chat) deleteTeam(owner string) {
	c.must(c.call(owner, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}))
	c.commitAndCrash(1)
}

func (c *chat) asBackend(r *nodepb.GroupRequest) *nodepb.Answer {
	return c.ask(team, &nodepb.Ask{Server: true, Body: &nodepb.Ask_Group{Group: r}})
}

func (c *chat) findAsBackend(id []byte) *nodepb.Answer {
	return c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_FindMessage{FindMessage: &nodepb.FindMessage{Id: id}}})
}

// takeDown removes a message as the server API does. author is for one that is not found.
func (c *chat) takeDown(id []byte, author string) *nodepb.Answer {
	found := c.must(c.findAsBackend(id)).GetFoundMessage()
	if found.GetOrder() == 0 {
		found.Author = author
	}
	for _, e := range found.GetChanges() {
		for _, m := range e.GetMembers() {
			if e.GetChange() != storepb.GroupEvent_ADDED && e.GetOrder() > found.GetOrder() {
				found.Former = append(found.Former, &storepb.FormerMember{Member: m})
			}
		}
	}
	m := &nodepb.RemoveMessage{Id: id, By: "*", Notice: append(mailbox.U64(c.ids), id[8:]...), Found: found}
	defer c.commitAndCrash(1)
	return c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMessage{RemoveMessage: m}})
}

func (c *chat) expectForgotten() {
	c.t.Helper()
	c.jump(time.Hour)
	c.jump(15 * time.Minute)
	n := c.formerRows()
	for _, kind := range []mailbox.Kind{mailbox.Entry, 'M', 'H'} {
		n += c.stored(1, team, kind) + c.stored(1, group.BranchID(team), kind) + c.stored(2, group.BranchID(team), kind)
	}
	if n != 0 {
		c.t.Errorf("%d rows outlive the group's time to live", n)
	}
}

// Deleting a group takes its content at once, but does not put a delivered message beyond the backend's reach.
func TestRemovalInADeletedGroup(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("dave", "alice", "bob2", "left2", "early")
		dave, alice := phones[0], phones[1]
		c.must(c.call("dave", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Name: new("secret name")}}}))
		c.must(c.remove("dave", "early"))
		id := alice.say(team, "secret", nil)
		alice.say(team, secretEdit, id)
		dave.say(team, `{"reaction":{"emoji":"secret"}}`, id)
		c.must(c.remove("dave", "left2"))
		c.deleteTeam("dave")
		c.fetch(phones...)
		c.expectNoSecret()

		if found := c.findAsBackend(id).GetFoundMessage(); found.GetAuthor() != "alice" {
			t.Fatalf("found %v", found)
		}
		c.must(c.ask("dave", &nodepb.Ask{Asker: "dave", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}))
		phones[0] = c.register("dave")
		c.jump(30 * time.Minute)
		for range 2 {
			c.must(c.takeDown(id, ""))
		}
		for i, want := range []int{0, 1, 1, 1, 0} {
			phones[i].expectNotices(want)
		}
		c.expectForgotten()
	})
}

// The copies that wait go too. Devices hear nothing of an encrypted message.
func TestRemovalOfWaitingCopiesInADeletedGroup(t *testing.T) {
	for kind, notices := range map[clientpb.Kind][]string{clientpb.Kind_TEXT: {removalNotice}, clientpb.Kind_ENCRYPTED: nil} {
		c := chatKeeping(t, 0)
		phones := c.team("alice", "bob2")
		send := phones[0].draft("secret", nil)
		send.GetSend().Kind = uint32(kind)
		c.must(c.ask(team, send))
		phones[0].say(team, secretEdit, send.GetSend().GetId())
		phones[0].send("stays")
		c.deleteTeam("alice")
		c.must(c.takeDown(send.GetSend().GetId(), ""))
		c.expectNoSecret()
		c.fetch(phones[1])
		phones[1].expect(slices.Concat([]string{"CREATED", "stays", "DELETED"}, notices)...)
	}
}

// The log keeps its content until a shard that was cut off has it.
func TestDeletionWaitsForEveryBranch(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2")
	c.shards[2].Follow()
	phones[0].send("secret")
	c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}))
	c.after(3 * time.Second)
	c.crash(2)
	c.after(5 * time.Second)
	c.fetch(phones...)
	phones[1].expect("CREATED", "secret", "DELETED")
	c.expectNoSecret()
}

// A removal that has searched the group before its deletion does not know the last members.
func TestRemovalDuringADeletionIsRepeated(t *testing.T) {
	c := chatKeeping(t, 0)
	id := c.team("alice", "bob2")[0].say(team, "secret", nil)
	m := &nodepb.RemoveMessage{Id: id, By: "*", Notice: id, Found: c.findAsBackend(id).GetFoundMessage()}
	c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}))
	c.after(3 * time.Second)
	if f := c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMessage{RemoveMessage: m}}).GetFault(); f.GetCode() != string(fault.Unavailable) {
		t.Errorf("got %v", f)
	}
}

// The log has forgotten the older messages, so the backend names their author.
func TestRemovalOfOldMessagesAfterADeletion(t *testing.T) {
	for _, create := range []func(*chat) []*phone{
		func(c *chat) []*phone { return c.team("alice", "bob2") },
		func(c *chat) []*phone { return c.channel("alice", "bob2") },
	} {
		c := chatKeeping(t, 0)
		phones := create(c)
		ids := [][]byte{phones[0].say(team, "secret", nil), phones[0].say(team, "secret", nil)}
		c.jump(2 * time.Hour)
		c.deleteTeam("alice")
		for _, id := range append(ids, ids[0]) {
			c.must(c.takeDown(id, "alice"))
		}
		phones[1].expectNotices(2)
		c.expectForgotten()
		if f := c.takeDown(ids[0], "alice").GetFault(); f.GetCode() != string(fault.NotFound) {
			t.Errorf("at last: %v", f)
		}
	}
}

// A deleted channel tells those who could read the post.
func TestRemovalInADeletedChannel(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := append(c.channel("alice", "before", "left2", "bob2"), c.register("after"))
		c.must(c.remove("alice", "before"))
		id := phones[0].say(team, "secret", nil)
		c.must(c.set("alice", "after", nil))
		c.must(c.remove("alice", "left2"))
		c.deleteTeam("alice")
		c.expectNoSecret()
		for range 2 {
			c.must(c.takeDown(id, ""))
		}
		for i, want := range []int{1, 0, 1, 1, 0} {
			phones[i].expectNotices(want)
		}
		c.expectForgotten()
	})
}

// Emptying a long log takes several steps, and goes on after a change of leader.
func TestDeletionEmptiesALongLog(t *testing.T) {
	c := chatKeeping(t, 0)
	alice := c.channel("alice")[0]
	var id []byte
	for range 2100 {
		id = alice.say(team, "secret", nil)
	}
	c.start(team, &nodepb.Ask{Asker: "alice", Body: &nodepb.Ask_Group{Group: &nodepb.GroupRequest{Account: c.accounts["alice"], Body: &nodepb.GroupRequest_Delete{}}}})
	c.commitAndCrash(1)
	c.expectNoSecret()
	c.must(c.takeDown(id, ""))
	alice.expectNotices(1)
}

// A group that release 0.2 has deleted has no log, but its branches still give up what waits.
func TestRemovalInAGroupDeletedBeforeTheUpgrade(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.openOld("deleted-group", "alice", "bob2")
	id := append(make([]byte, 8), mailbox.U64(oldrows.Read(t, "deleted-group").Numbers["secret"])...)
	if found := c.findAsBackend(id).GetFoundMessage(); !found.GetGroupDeleted() || found.GetLast() != 0 {
		t.Fatalf("found %v", found)
	}
	for _, r := range c.each() {
		ask := &nodepb.Ask{Body: &nodepb.Ask_EraseWaiting{EraseWaiting: &nodepb.EraseWaiting{Group: team, Id: id}}}
		if err := r.Tell(group.BranchID(team), group.EraseWaiting{Ask: ask}); err != nil {
			t.Fatal(err)
		}
	}
	c.rest()
	c.expectNoSecret()
	c.fetch(phones[1])
	phones[1].expect("CREATED", "DELETED")
}
