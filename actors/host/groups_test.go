package host

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func connect(c *chat, phones ...*phone) {
	for _, p := range phones {
		p.connect()
	}
	c.rest()
}

// The whole path: connected, hibernated and offline members, the sender's other device,
// one receipt for all, and a branch that empties again.
func TestGroupMessage(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2", "carol")
	alice, bob, carol, tablet := phones[0], phones[1], phones[2], c.link("alice")
	connect(c, alice, tablet, bob)
	c.jump(5 * time.Minute)
	before := c.shards[1].actors.find("carol")

	order := c.must(alice.send("hello")).GetSent().GetOrder()
	c.rest()
	alice.expect("CREATED")
	tablet.expect("CREATED", "hello")
	bob.expect("CREATED", "hello")
	if before != nil || c.shards[1].actors.find("carol") != nil {
		t.Error("an offline member is active")
	}

	bob.ack()
	bob.read(order)
	c.rest()
	who := c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Receipts{Receipts: &nodepb.GetReceipts{Order: order}}}).GetGroupReceipts()
	if alice.receipt != nil || fmt.Sprint(who.GetDelivered(), who.GetRead()) != "[bob2] [bob2]" {
		t.Fatalf("before Carol's ack: receipt %v, who %v", alice.receipt, who)
	}
	connect(c, carol)
	carol.expect("CREATED", "hello")
	carol.ack()
	c.rest()
	if r := alice.receipt; r.GetDelivered() != order || r.GetRead() != 0 {
		t.Fatalf("after Carol's ack: %v", r)
	}
	carol.read(order)
	alice.ack()
	tablet.ack()
	c.rest()
	if alice.receipt.GetRead() != order {
		t.Fatalf("after Carol's read: %v", alice.receipt)
	}

	c.jump(5 * time.Minute)
	for shard := range c.shards {
		if n, m := c.stored(shard, group.BranchID(team), mailbox.Entry), c.stored(shard, "", mailbox.Resume); n+m != 0 {
			t.Errorf("shard %d keeps %d entries that all have acked, and %d actors to resume", shard, n, m)
		}
	}
}

// The log's order alone decides what a member reads, also for one who is offline throughout.
func TestGroupMembershipBoundsReading(t *testing.T) {
	c := newChat(t, 100)
	alice, bob := c.team("alice", "carol2")[0], c.register("bob2")
	alice.send("before")
	c.must(c.set("alice", "bob2", nil))
	c.must(c.set("alice", "bob2", nil))
	alice.send("first")
	c.must(c.remove("alice", "bob2"))
	alice.send("between")
	if f := bob.send("x").GetFault(); f.GetCode() != string(fault.PermissionDenied) {
		t.Errorf("a removed member's send: %v", f)
	}
	c.must(c.set("alice", "bob2", nil))
	alice.send("second")
	history := c.call("bob2", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: &nodepb.GroupHistory{Limit: 10}}}).GetPage()
	if n := len(history.GetEntries()); n != 2 || !history.GetEnd() {
		t.Errorf("history since the last joining: %v", history)
	}
	c.must(c.remove("bob2", "bob2"))
	alice.send("after")
	connect(c, bob)
	bob.expect("ADDED", "first", "REMOVED", "ADDED", "second", "REMOVED")
	c.jump(time.Hour)
	list := c.ask("bob2", &nodepb.Ask{Asker: "bob2", Device: 1, Body: &nodepb.Ask_ListGroups{ListGroups: &nodepb.ListGroups{Limit: 10}}})
	if ids := c.must(list).GetGroupIds().GetGroups(); len(ids) != 0 {
		t.Errorf("a former member still lists %v", ids)
	}
}

// Membership belongs to the account. The next owner of the name must get nothing, even
// while the group has not heard of the deletion.
func TestGroupForgetsADeletedAccount(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("bob2", "alice", "carol")
	c.must(c.set("bob2", "carol", storepb.GroupMember_ADMIN.Enum()))
	c.rest()
	c.start("bob2", &nodepb.Ask{Asker: "bob2", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}})
	for c.loader.finish(0) {
	}
	c.shards[2].Flush()
	c.shards[2].commit()
	c.mail = nil // the group learns of it only when the step is repeated

	stranger := c.register("bob2")
	stranger.connect()
	c.must(phones[1].send("secret"))
	if f := stranger.send("x").GetFault(); f.GetCode() != string(fault.PermissionDenied) || !slices.Contains(c.members("alice"), "bob2 OWNER") {
		t.Errorf("the new owner's send: %v, with members %v", f, c.members("alice"))
	}
	c.after(2 * time.Second)
	stranger.expect()
	if got := fmt.Sprint(c.members("alice")); got != "[alice MEMBER carol OWNER]" {
		t.Errorf("members %s", got)
	}
	c.must(c.set("carol", "bob2", nil))
	c.rest()
	stranger.expect("ADDED")
}

func TestGroupRoles(t *testing.T) {
	c := newChat(t, 100)
	c.team("owner", "admin", "admin2", "member")
	c.register("new")
	c.register("newer")
	admin, owner, member := storepb.GroupMember_ADMIN.Enum(), storepb.GroupMember_OWNER.Enum(), storepb.GroupMember_MEMBER.Enum()
	adminsOnly := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{WhoMayAdd: storepb.GroupSettings_ADMINS.Enum()}}}
	for i, step := range []struct {
		answer *nodepb.Answer
		want   fault.Code
	}{
		{c.set("member", "member", admin), fault.PermissionDenied},
		{c.set("member", "new", admin), fault.PermissionDenied},
		{c.set("owner", "admin", admin), ""},
		{c.set("admin", "admin2", admin), ""},
		{c.set("admin", "admin2", member), fault.PermissionDenied},
		{c.set("admin", "admin", owner), fault.PermissionDenied},
		{c.set("owner", "owner", admin), fault.FailedPrecondition},
		{c.remove("admin", "admin2"), fault.PermissionDenied},
		{c.remove("admin", "owner"), fault.PermissionDenied},
		{c.remove("member", "admin"), fault.PermissionDenied},
		{c.call("member", adminsOnly), fault.PermissionDenied},
		{c.call("admin", adminsOnly), ""},
		{c.set("member", "new", nil), fault.PermissionDenied},
		{c.set("admin", "nobody", nil), fault.NotFound},
		{c.set("admin", "new", nil), ""},
		{c.set("admin", "newer", nil), fault.FailedPrecondition}, // the sixth
		{c.call("admin", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}}), fault.PermissionDenied},
		{c.set("owner", "member", owner), ""},
	} {
		if got := step.answer.GetFault().GetCode(); got != string(step.want) {
			t.Errorf("step %d: %v, want %q", i, step.answer.GetFault(), step.want)
		}
	}
	if got := fmt.Sprint(c.members("new")); got != "[admin ADMIN admin2 ADMIN member OWNER new MEMBER owner ADMIN]" {
		t.Errorf("members %s", got)
	}
}

// A member with a full mailbox holds up no sender, loses nothing, and still gets direct messages.
func TestGroupMemberCatchesUpAsItAcks(t *testing.T) {
	c := newChat(t, 4)
	phones := c.team("alice", "bob2")
	alice, bob := phones[0], phones[1]
	connect(c, bob)
	for i := range 9 {
		c.must(alice.send(fmt.Sprint(i)))
	}
	c.rest()
	c.must(c.ask("bob2", alice.message("direct", 0)))
	bob.expect("CREATED", "0", "1", "2", "direct")
	c.jump(5 * time.Minute) // Bob hibernates while he is behind
	for _, want := range [][]string{{"3", "4", "5", "6"}, {"7", "8"}} {
		bob.ack()
		c.after(2 * time.Second)
		bob.expect(want...)
	}
}

// "Delivered" must never cover a message that a member did not get.
func TestGroupReceiptNamesExpiredMessages(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2")
	alice, bob := phones[0], phones[1]
	c.must(alice.send("old"))
	c.jump(limits.TimeToLive + time.Hour)
	c.jump(time.Hour)
	if n := c.stored(1, team, mailbox.Entry) + c.stored(2, group.BranchID(team), mailbox.Entry); n != 0 {
		t.Errorf("%d expired entries are stored", n)
	}
	c.must(c.ask(team, alice.message("brief", time.Minute))) // expires, but is still stored
	c.jump(2 * time.Minute)
	c.must(alice.send("new"))
	connect(c, alice, bob)
	bob.expect("new")
	bob.ack()
	c.rest()
	if r := alice.receipt; r.GetDelivered() != 4 || !ranges.Contains(r.GetUndelivered(), 2) || !ranges.Contains(r.GetUndelivered(), 3) || ranges.Contains(r.GetUndelivered(), 4) {
		t.Errorf("receipt %v", r)
	}
}

// With every recipient gone, "all others have it" is true of any message. It must not be reported so.
func TestGroupMessageWithoutRecipientsIsUndelivered(t *testing.T) {
	c := newChat(t, 100)
	alice := c.team("alice", "bob2")[0]
	c.register("carol")
	connect(c, alice)
	order := alice.send("hello").GetSent().GetOrder()
	c.must(c.remove("alice", "bob2"))
	c.must(c.set("alice", "carol", nil))
	c.after(time.Second)
	if r := alice.receipt; r.GetRead() != 0 || !ranges.Contains(r.GetUndelivered(), order) {
		t.Errorf("receipt %v", r)
	}
}

// One member who makes many invitations must block, and displace, no one else's.
func TestGroupInvitationsMakeWay(t *testing.T) {
	c := newChat(t, 100)
	c.team("alice", "bob", "carol")
	c.register("dave")
	invite := func(by, hash string) {
		c.now++
		c.must(c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_CreateInvite{CreateInvite: &nodepb.CreateInvite{Hash: []byte(hash), Expires: c.now + 60_000}}}))
	}
	invite("carol", "carol's")
	for i := range limits.GroupInvites {
		invite("bob", fmt.Sprint(i))
	}
	invite("alice", "alice's")
	for hash, valid := range map[string]bool{"carol's": true, "alice's": true, "0": false, "1": false, "2": true} {
		a := c.call("dave", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Join{Join: &nodepb.JoinGroup{Hash: []byte(hash)}}})
		if (a.GetNeedsAccount() != nil) != valid {
			t.Errorf("joining with %s: %v", hash, a)
		}
	}
}

// Nothing but the resume list makes a new leader finish a fan-out, or report an ack.
func TestGroupResumesAfterACrash(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2")
	alice, bob := phones[0], phones[1]
	connect(c, bob)
	c.start(team, alice.message("hello", 0))
	c.shards[1].commit()
	c.mail = nil
	c.crash(1)
	c.rest()
	bob.expect("CREATED", "hello")

	connect(c, alice)
	c.jump(5 * time.Minute)
	bob.ack()
	c.loader.finish(0)
	c.now += uint64(limits.RideDelay.Milliseconds())
	c.shards[2].Flush()
	c.shards[2].commit()
	c.crash(2)
	c.rest()
	if alice.receipt.GetDelivered() != 2 {
		t.Errorf("receipt %v", alice.receipt)
	}
}

func TestDeletedGroupLeavesNoEntries(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2")
	phones[0].send("hello")
	c.must(c.remove("alice", "alice"))
	c.must(c.remove("bob2", "bob2"))
	c.after(2 * time.Second)
	connect(c, phones...)
	phones[1].expect("CREATED", "hello", "REMOVED", "ROLE_CHANGED", "DELETED")
	phones[0].ack()
	phones[1].ack()
	c.after(2 * time.Second)
	if n := c.stored(1, group.BranchID(team), mailbox.Entry) + c.stored(2, group.BranchID(team), mailbox.Entry); n != 0 {
		t.Errorf("the branches keep %d entries that every member has acked", n)
	}
	c.jump(limits.TimeToLive + time.Hour) // until then the group keeps what a removal needs
	for _, id := range []string{team, group.BranchID(team)} {
		if n := c.stored(1, id, mailbox.Entry) + c.stored(2, id, mailbox.Entry) + c.stored(1, id, 'M') + c.stored(2, id, 'M'); n != 0 {
			t.Errorf("%s keeps %d entries and members", id, n)
		}
	}
	if f := c.call("bob2", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: &nodepb.CreateGroup{}}}).GetFault(); f.GetCode() != string(fault.NotFound) {
		t.Errorf("creating it again: %v", f)
	}
}

func TestGroupTypingAndRate(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2", "carol", "dave")
	alice, bob := phones[0], phones[1]
	connect(c, alice, bob)
	c.tell(team, &nodepb.Typing{Origin: alice.origin, Account: c.accounts["alice"], On: true})
	c.tell(team, &nodepb.Typing{Origin: &nodepb.Origin{User: "eve"}, On: true})
	c.rest()
	alice.expect("CREATED")
	bob.expect("CREATED", "alice types in g_team")

	// 1,000 deliveries a second and two seconds of burst are 500 messages to four members.
	var last uint64
	for range 502 {
		last = c.start(team, alice.message("x", 0))
	}
	c.shards[1].commit()
	c.shards[1].Flush()
	c.shards[1].commit()
	if f := c.answers[last].GetFault(); c.answers[last-2].GetSent() == nil || f.GetCode() != string(fault.RateLimited) || f.GetRetryAfterMs() == 0 {
		t.Errorf("send 501: %v; send 502: %v", c.answers[last-2], f)
	}
}

// Under lost transfers, dropped batches, crashes, hibernation, removals and changing members, each
// device must in the end have been shown exactly its part of the log, in order, and the sender
// must have its last receipt. The group may be one that release 0.2 has created.
func TestGroupChaos(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		c := newChat(t, rapid.SampledFrom([]int{4, 100}).Draw(rt, "quota"))
		var phones []*phone
		if names := []string{"alice", "bob", "bob2", "eve2"}; rapid.Bool().Draw(rt, "old rows") {
			phones = c.openOld("new-group", names...)
		} else {
			phones = c.team(names...)
		}
		c.missEvery(rapid.SampledFrom([]int{1, 3, 10, 1000}).Draw(rt, "reads for each miss"))
		alice, others := phones[0], phones[1:]
		phone, shard := rapid.SampledFrom(others), rapid.Uint32Range(1, 2)
		var ids [][]byte
		rt.Repeat(map[string]func(*rapid.T){
			"send": func(*rapid.T) {
				ask := alice.message("x", 0)
				ids = append(ids, ask.GetSend().GetId())
				c.start(team, ask)
			},
			"removal": func(t *rapid.T) {
				if len(ids) > 0 {
					ask := c.removal("alice", team, rapid.SampledFrom(ids).Draw(t, "id"))
					if ask.GetGroup().GetRemoveMessage().GetFound().GetOrder() != 0 {
						c.erasing = true
						c.start(team, ask)
					}
				}
			},
			"add":    func(t *rapid.T) { c.set("alice", phone.Draw(t, "who").origin.GetUser(), nil) },
			"remove": func(t *rapid.T) { c.remove("alice", phone.Draw(t, "who").origin.GetUser()) },
			"connection": func(t *rapid.T) {
				if p := phone.Draw(t, "who"); p.origin.GetConn() == 0 {
					p.connect()
				} else {
					p.disconnect()
				}
			},
			"ack":    func(t *rapid.T) { phone.Draw(t, "who").ack() },
			"loaded": func(t *rapid.T) { c.loader.finish(rapid.IntRange(0, 1).Draw(t, "which")) },
			"commit": func(t *rapid.T) { s := c.shards[shard.Draw(t, "shard")]; s.Flush(); s.commit() },
			"drop": func(t *rapid.T) {
				if s := c.shards[shard.Draw(t, "shard")]; s.busy {
					s.drop()
				}
			},
			"crash": func(t *rapid.T) { c.crash(shard.Draw(t, "shard")) },
			"mail": func(t *rapid.T) {
				mail := c.mail
				c.mail = nil
				for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(mail)), 0, 2*len(mail)).Draw(t, "delivered") {
					if i < len(mail) {
						mail[i]()
					}
				}
			},
			"time": func(t *rapid.T) {
				c.now += rapid.SampledFrom([]uint64{30, 200, 1500, 90_000}).Draw(t, "ms")
				for _, s := range c.each() {
					s.Tick()
					s.Flush()
				}
			},
		})
		for shown := -1; shown != len(others[0].orders)+len(others[1].orders)+len(others[2].orders); {
			shown = len(others[0].orders) + len(others[1].orders) + len(others[2].orders)
			c.after(2 * time.Second)
			for _, p := range others {
				if p.origin.GetConn() == 0 {
					p.connect()
					c.settle()
				}
				p.ack()
			}
			c.after(1500 * time.Millisecond)
		}
		log := c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: &nodepb.GroupHistory{Limit: 256}}}).GetPage()
		var erased []uint64
		for _, e := range log.GetEntries() {
			erased = append(erased, e.GetMessage().GetErases()...)
		}
		for _, order := range erased {
			for _, s := range c.each() {
				if e, _ := group.ReadEntry(s.rowsOf(group.BranchID(team)), order); e != nil {
					rt.Fatalf("a branch keeps the removed %v", e)
				}
			}
		}
		for _, p := range others {
			p.orders = slices.DeleteFunc(p.orders, func(order uint64) bool { return slices.Contains(erased, order) })
			if want := ordersFor(p.origin.GetUser(), log.GetEntries()); !slices.Equal(p.orders, want) {
				rt.Fatalf("%s was shown %v, want %v", p.origin.GetUser(), p.orders, want)
			}
		}
		alice.connect()
		c.after(time.Second)
		for _, e := range log.GetEntries() {
			owed := e.GetMessage() != nil && e.GetMessage().GetRemovedBy() == "" && len(c.members("alice")) > 1
			if owed && alice.receipt.GetDelivered() < e.GetMessage().GetOrder() {
				rt.Fatalf("the last receipt is %v, after %v", alice.receipt, e)
			}
		}
		if c.failed != nil {
			rt.Fatal(c.failed)
		}
	})
}

// ordersFor lists the orders of a whole log from each event that adds a user to the next that removes it.
func ordersFor(user string, log []*storepb.Entry) (orders []uint64) {
	member := false
	for _, e := range log {
		event := e.GetGroupEvent()
		named := slices.ContainsFunc(event.GetMembers(), func(m *storepb.GroupMember) bool { return m.GetUser() == user })
		if member = member || named; member {
			orders = append(orders, max(e.GetMessage().GetOrder(), event.GetOrder()))
		}
		member = member && !(named && event.GetChange() == storepb.GroupEvent_REMOVED)
	}
	return orders
}

// A client that missed a refusal repeats the send. If its user has been added meanwhile,
// accepting it would put it after the later sends that were accepted.
func TestGroupRefusalIsFinal(t *testing.T) {
	c := newChat(t, 100)
	c.team("alice", "carol")
	bob := c.register("bob2")
	first := bob.message("first", 0)
	c.ask(team, first)
	c.must(c.set("alice", "bob2", nil))
	c.must(bob.send("second"))
	c.crash(1)
	if a := c.ask(team, first); a.GetFault().GetCode() != string(fault.PermissionDenied) {
		t.Errorf("the repeated send: %v", a)
	}
}

// Otherwise a busy group would keep every member that was ever online in memory, at a step for each message.
func TestBusyGroupLetsOfflineMembersHibernate(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "carol")
	alice, carol := phones[0], phones[1]
	connect(c, alice, carol)
	carol.disconnect()
	want := []string{"CREATED"}
	for i := range 6 {
		want = append(want, fmt.Sprint(i))
		c.must(alice.send(fmt.Sprint(i)))
		c.rest()
		c.jump(c.shards[1].cfg.Idle / 3)
	}
	if c.shards[1].actors.find("carol") != nil {
		t.Error("an offline member is still active")
	}
	connect(c, carol)
	carol.expect(want...)
}
