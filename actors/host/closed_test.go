package host

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (c *chat) closeTeam() *nodepb.Answer {
	return c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_Close{Close: &nodepb.CloseGroup{}}})
}

func (c *chat) viewTeam(user string) *nodepb.Answer {
	return c.call(user, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
}

// expectReads compares the payloads in a user's view of the team's history.
func (c *chat) expectReads(user string, want ...string) {
	c.t.Helper()
	read := &nodepb.ReadHistory{Conversation: team, Limit: 50}
	var got []string
	for _, e := range c.must(c.call(user, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ReadHistory{ReadHistory: read}})).GetHistoryPage().GetEntries() {
		if text := string(e.GetMessage().GetPayload()); text != "" && text[0] != '{' {
			got = append(got, text)
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("%s reads %q, want %q", user, got, want)
	}
}

func (c *chat) listsTeam(user string) bool {
	list := &nodepb.Ask_ListGroups{ListGroups: &nodepb.ListGroups{After: "g_t", Limit: 1}}
	return slices.Contains(c.must(c.ask(user, &nodepb.Ask{Asker: user, Server: true, Body: list})).GetGroupIds().GetGroups(), team)
}

// An export finds a group by its watermark.
func (c *chat) everJoinedTeam(user string) bool {
	_, found, _ := c.shards[shardOf(user)].rowsOf(user).Get(byte(mailbox.Watermark), mailbox.Peer(team))
	return found
}

// Each member reads what it could read before, also after the log has expired, and nobody else does.
func TestClosedGroupIsOnlyRead(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2", "left2", "gone")
	alice, bob := phones[0], phones[1]
	c.register("late")
	alice.say(team, `{"timer":{"seconds":86400}}`, nil)
	first := alice.say(team, "first", nil)
	c.must(c.remove("alice", "left2"))
	c.must(c.set("alice", "late", nil))
	secret := alice.say(team, "secret", nil)
	hide := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ClearHistory{ClearHistory: &nodepb.ClearHistory{Id: first}}}
	c.must(c.call("bob2", hide))

	closed := c.must(c.closeTeam()).GetGroup()
	c.commitAndCrash(1)
	bob.waiting()
	if last := len(bob.shown) - 1; bob.shown[last] != "DELETED" || bob.orders[last] != closed.GetOrder() || c.listsTeam("bob2") {
		t.Errorf("bob was shown %q with the orders %v, or still lists %v", bob.shown, bob.orders, closed)
	}
	c.jump(2 * time.Hour)

	for _, v := range []*nodepb.GroupView{closed, c.closeTeam().GetGroup(), c.viewTeam("bob2").GetGroup()} {
		if !v.GetClosed() || v.GetMemberCount() != 4 || len(v.GetTimers()) != 1 || v.GetOrder() != closed.GetOrder() {
			t.Errorf("the closed group is %v", v)
		}
	}
	c.deleteAccount("gone")
	c.register("gone")
	c.expectReads("alice", "first", "secret")
	c.expectReads("bob2", "secret")
	c.expectReads("late", "secret")
	for _, stranger := range []string{"left2", "gone"} {
		if f := c.viewTeam(stranger).GetFault(); f.GetCode() != string(fault.PermissionDenied) {
			t.Errorf("%s gets the group: %v", stranger, f)
		}
	}

	for name, a := range map[string]*nodepb.Answer{
		"a send":             alice.send("more"),
		"an addition":        c.set("alice", "left2", nil),
		"leaving":            c.remove("bob2", "bob2"),
		"the owner's delete": c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}}),
		"a backend's change": c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Name: new("x")}}}),
	} {
		if a.GetFault().GetReason() != fault.ReasonGroupClosed {
			t.Errorf("%s gets %v", name, a)
		}
	}

	c.must(c.takeDown(secret, ""))
	c.expectNoSecret()
	bob.expectNotices(1)
	c.expectReads("alice", "first")
	c.must(c.call("alice", hide))
	c.commitAndCrash(1)
	c.expectReads("alice")
}

// A reader of a closed group loses access when the backend removes the reader (even the owner), or when the reader's
// account is deleted. The other readers keep their access.
func TestReadersLeaveAClosedGroup(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2", "carol")
	secret := phones[1].say(team, "secret", nil)
	c.must(c.closeTeam())
	c.rest()
	for _, p := range phones {
		p.waiting()
	}
	if c.listsTeam("bob2") {
		t.Fatal("bob still lists the group")
	}

	for _, ban := range []bool{false, true} {
		c.must(c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: "alice", Ban: ban}}}))
	}
	c.deleteAccount("bob2")
	for range 2 {
		if got := c.members("carol"); !slices.Equal(got, []string{"carol MEMBER"}) {
			t.Errorf("the readers are %q", got)
		}
		if f := c.viewTeam("alice").GetFault(); f.GetCode() != string(fault.PermissionDenied) {
			t.Errorf("alice gets the group: %v", f)
		}
		c.expectReads("carol", "secret")
		c.commitAndCrash(1)
	}

	c.must(c.takeDown(secret, ""))
	c.rest()
	phones[0].expectNotices(1) // Alice's device is notified, because it still had the message
}

// askEach concurrently sends a request for each group with a number in [first, end), and returns the responses.
func (c *chat) askEach(first, end int, request func(group string) (to string, _ *nodepb.Ask)) (answers []*nodepb.Answer) {
	var ids []uint64
	for n := first; n < end; n++ {
		ids = append(ids, c.start(request(fmt.Sprintf("g_%026d", n))))
	}
	c.after(60 * time.Millisecond)
	for _, id := range ids {
		answers = append(answers, c.must(c.answers[id]))
	}
	return answers
}

// If an account has too many groups to leave in one step, its deletion takes several steps and still leaves them all.
func TestDeletedAccountLeavesManyGroups(t *testing.T) {
	t.Run("closed", func(t *testing.T) { deleteBotInGroups(t, 300, 320) })
	t.Run("open", func(t *testing.T) { deleteBotInGroups(t, 0, limits.GroupsPerUser+10) })
}

func deleteBotInGroups(t *testing.T, closed, all int) {
	const batch = 100
	c := chatKeeping(t, actor.Forever)
	c.register("alice")
	c.must(c.ask("bot", &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}}))
	c.must(c.ask("bot", &nodepb.Ask{Server: true, Asker: "bot", Body: &nodepb.Ask_PatchProfile{PatchProfile: &nodepb.PatchProfile{Bot: new(true)}}}))
	inGroups := func(first, end int, asker string, r *nodepb.GroupRequest) []*nodepb.Answer {
		return c.askEach(first, end, func(group string) (string, *nodepb.Ask) {
			return group, &nodepb.Ask{Server: true, Asker: asker, Body: &nodepb.Ask_Group{Group: r}}
		})
	}
	closing := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Close{Close: &nodepb.CloseGroup{}}}
	for first := 0; first < all; first += batch {
		end := min(first+batch, all)
		reserved := c.askEach(first, end, func(group string) (string, *nodepb.Ask) {
			return "bot", &nodepb.Ask{Server: true, Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: group}}}
		})
		create := &nodepb.CreateGroup{Members: []*storepb.GroupMember{{User: "bot", Account: reserved[0].GetReserved().GetAccount()}}}
		inGroups(first, end, "alice", &nodepb.GroupRequest{Account: c.accounts["alice"], Body: &nodepb.GroupRequest_Create{Create: create}})
		if first < closed {
			inGroups(first, end, "", closing)
		}
	}

	deletion := &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}}
	id := c.start("bot", &nodepb.Ask{Body: deletion})
	for n := all; c.answers[id] == nil; n-- { // close more groups while the deletion is in progress
		if n < all-20 {
			t.Fatal("the deletion does not end")
		}
		inGroups(n-1, n, "", closing)
	}
	c.must(c.answers[id])
	c.rest()

	get := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}}
	for first := 0; first < all; first += batch {
		for i, a := range inGroups(first, min(first+batch, all), "", get) {
			if a.GetGroup().GetMemberCount() != 1 {
				t.Fatalf("group %d is %v", first+i, a)
			}
		}
	}
}

func TestClosedGroupEndsWithItsHistory(t *testing.T) {
	erase := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}}
	for name, end := range map[string]func(*chat){
		"with the retention": func(c *chat) { c.jump(48 * time.Hour) },
		"by the backend":     func(c *chat) { c.must(c.asBackend(erase)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, uint64((24 * time.Hour).Milliseconds()))
			c.team("alice", "bob2")[0].say(team, "hello", nil)
			c.must(c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Name: new("secret")}}}))
			c.must(c.closeTeam())
			end(c)
			if f := c.viewTeam("alice").GetFault(); f.GetCode() != string(fault.NotFound) {
				t.Errorf("reading the group: %v", f)
			}
			c.expectForgotten()
			c.expectNoSecret()
		})
	}
}

func TestGroupsThatCannotBeClosed(t *testing.T) {
	encrypt := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Encrypted: new(true)}}}
	for why, test := range map[string]struct {
		history uint64
		create  func(*chat)
	}{
		"channel":   {actor.Forever, func(c *chat) { c.channel("alice") }},
		"encrypted": {actor.Forever, func(c *chat) { c.team("alice"); c.must(c.call("alice", encrypt)) }},
		"history":   {0, func(c *chat) { c.team("alice") }},
	} {
		c := chatKeeping(t, test.history)
		test.create(c)
		if f := c.closeTeam().GetFault(); f.GetCode() != string(fault.FailedPrecondition) || !strings.Contains(f.GetMessage(), why) {
			t.Errorf("%s: %v", why, f)
		}
		c.must(c.set("alice", "alice", nil))
	}
}

// A first login must not replay the orders that were closed before it.
func TestClosedGroupDoesNotWaitForAFirstDevice(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	alice := c.team("alice", "bob2")[0]
	c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: 1}}}}))
	c.must(c.remove("alice", "bob2"))
	c.must(c.set("alice", "bob2", nil))
	alice.say(team, "hello", nil)
	c.must(c.closeTeam())
	c.rest()
	c.commitAndCrash(1)

	bob := c.link("bob2")
	bob.waiting()
	bob.expect()
	c.expectReads("bob2", "hello")
	if c.listsTeam("bob2") || !c.everJoinedTeam("bob2") {
		t.Error("the group is in bob's list, or not in his export")
	}
}

// A full mailbox makes a closed group's entries wait, but only until the group's place is needed.
func TestClosedGroupFreesItsPlaceDespiteAFullMailbox(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2")
	phones[1].waiting()
	for i := range 45 {
		phones[0].say(team, fmt.Sprint(i), nil)
		c.after(10 * time.Millisecond)
	}
	c.must(c.closeTeam())
	c.rest()
	reserve := func(n int) *nodepb.Answer {
		m := &nodepb.ReserveGroup{Group: fmt.Sprint("g_", n)}
		return c.ask("bob2", &nodepb.Ask{Server: true, Body: &nodepb.Ask_ReserveGroup{ReserveGroup: m}})
	}
	for n := 1; n < limits.GroupsPerUser; n++ {
		c.must(reserve(n))
	}
	if !c.listsTeam("bob2") {
		t.Fatal("the entries were dropped although there was a place")
	}

	c.must(reserve(0))
	if f := reserve(-1).GetFault(); f.GetReason() != fault.ReasonGroupLimit {
		t.Errorf("one group too many: %v", f)
	}
	c.commitAndCrash(1)
	if c.listsTeam("bob2") || !c.everJoinedTeam("bob2") || c.viewTeam("bob2").GetGroup().GetRole() != storepb.GroupMember_MEMBER {
		t.Error("the group is in bob's list, not in his export, or not readable")
	}
}
