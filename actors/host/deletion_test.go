package host

import (
	"log/slog"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// damage replaces a row, and restarts its shard. It returns the function that repairs the row.
func (c *chat) damage(shard uint32, id string, kind mailbox.Kind, suffix, value []byte) (repair func()) {
	r := c.shards[shard]
	key := string(r.cfg.Space.Key(id, kind, suffix...))
	set := func(value []byte) {
		r.store.rows[key] = value
		c.crash(shard)
		r.log = slog.New(slog.DiscardHandler)
		c.jump(0)
	}
	was := r.store.rows[key]
	set(value)
	return func() { set(was) }
}

var garbage = []byte{0xff}

// Whichever row is at fault, the operator can delete the user. Its groups go on, its content is gone, and the name can be used again.
func TestDeleteQuarantinedUser(t *testing.T) {
	startsTooLate, _ := proto.Marshal(&storepb.DeviceRow{Device: 1, Start: 1 << 40})
	for name, row := range map[string]actor.Row{
		"device":  {Kind: byte(mailbox.Device), Suffix: mailbox.U32(1), Value: startsTooLate},
		"mailbox": {Kind: byte(mailbox.Mailbox), Value: garbage},
		"account": {Kind: byte(mailbox.Account), Value: garbage},
	} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, 0)
			alice := c.team("alice", "bob2")[0]
			alice.say("bob2", "secret", nil)
			c.rest()
			for i := range uint64(2 * limits.DeletedPage) {
				c.shards[2].store.Put(c.shards[2].cfg.Space.Key("bob2", 'H', mailbox.U64(i)...), []byte("secret"))
			}
			c.damage(2, "bob2", mailbox.Kind(row.Kind), row.Suffix, row.Value)
			c.expectQuarantined("bob2")
			if err := c.shards[2].TakeStep(1, c.shards[2].relay.inbox.Pair(1).Next(), copyTo("bob2", "secret")); err != nil {
				t.Fatal(err)
			}

			c.must(c.ask("bob2", operatorsDeletion()))
			c.after(2 * time.Second)
			c.expectQuarantined()
			c.expectNoSecret()
			if members := c.members("alice"); name != "account" && len(members) != 1 {
				t.Errorf("the group has %v", members)
			}
			var told storepb.ReceiptRow
			value, _, _ := c.shards[1].rowsOf("alice").Get(byte(mailbox.Receipt), mailbox.ReceiptSuffix("bob2", "bob2"))
			if err := told.UnmarshalVT(value); err != nil || !ranges.Contains(told.GetReceipt().GetUndelivered(), 1) {
				t.Errorf("alice's receipt is %v", &told)
			}

			next := c.register("bob2")
			connect(c, next)
			alice.say("bob2", "hello", nil)
			next.expect("hello")
			if next.origin.GetDevice() <= 1 || next.orders[0] != 2 {
				t.Errorf("the next owner has device %d and orders %v", next.origin.GetDevice(), next.orders)
			}
		})
	}
}

func operatorsDeletion() *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}}}
}

type panicsInEveryStep struct{ actor.Core }

func (panicsInEveryStep) Step(actor.Context, actor.Input) actor.Output { panic("a bug") }

// The deletion itself may be what panics. Like any other, it waits until no unknown session can send.
func TestDeletionThatPanics(t *testing.T) {
	c := chatKeeping(t, 0)
	c.register("bob")
	r, known := c.shards[1], false
	r.log, r.cfg.KnowsSessions = slog.New(slog.DiscardHandler), func(uint32) bool { return known }
	r.actors.find("bob").core = panicsInEveryStep{}

	request := c.start("bob", operatorsDeletion())
	if c.rest(); c.answers[request] != nil {
		t.Fatalf("answered early: %v", c.answers[request])
	}
	known = true
	if c.rest(); c.answers[request].GetDone() == nil || c.stored(1, "bob", mailbox.Device) != 0 {
		t.Errorf("the answer is %v", c.answers[request])
	}
}

// The members of a quarantined group or channel learn of its deletion as of any other. Only the operator may ask for it.
func TestDeleteQuarantinedGroup(t *testing.T) {
	for _, channel := range []bool{false, true} {
		c := chatKeeping(t, 0)
		alice, bob := c.register("alice"), c.register("bob2")
		create := &nodepb.CreateGroup{Channel: channel, Members: []*storepb.GroupMember{{User: "bob2", Account: c.accounts["bob2"]}}}
		c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: create}}))
		alice.say(team, "secret", nil)
		connect(c, bob)
		c.after(2 * time.Second)
		bob.shown = nil
		c.damage(1, team, 'G', nil, garbage)

		deletion := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}}
		if f := c.call("bob2", deletion).GetFault(); f.GetReason() != "quarantined" {
			t.Fatalf("a member's deletion: %v", f)
		}
		c.must(c.ask(team, &nodepb.Ask{Server: true, Body: &nodepb.Ask_Group{Group: deletion}}))
		connect(c, alice)
		c.after(2 * time.Second)
		bob.expect("DELETED")
		alice.ack()
		bob.ack()
		c.after(2 * time.Minute)
		c.expectQuarantined()
		c.expectNoSecret()
		if f := alice.send("x").GetFault(); f.GetCode() != "permission_denied" || c.shards[1].actors.find(group.BranchID(team)) != nil {
			t.Errorf("a send to the deleted group: %v", f)
		}
	}
}

// A branch and its members read each other's rows. Damage in those must not spread to the reader.
func TestDamageStaysWithItsOwner(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2", "eve2")
	alice, eve := phones[0], phones[2]

	repair := c.damage(2, "bob2", mailbox.Watermark, mailbox.Peer(team), garbage)
	c.expectQuarantined("bob2")
	connect(c, eve)
	alice.say(team, "one", nil)
	c.rest()
	eve.expect("CREATED", "one")
	repair()

	repair = c.damage(2, group.BranchID(team), 'M', []byte("eve2"), garbage)
	connect(c, eve)
	alice.say(team, "two", nil)
	alice.say("eve2", "direct", nil)
	c.expectQuarantined(group.BranchID(team))
	eve.expect("direct")
	repair()
	connect(c, eve)
	c.after(2 * time.Second)
	eve.expect("two")
}

// A user and a group that a restore has skipped change their era in the running node, and the branches follow.
func TestOwedEra(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2")
	alice, bob := phones[0], phones[1]
	repair := c.damage(2, group.BranchID(team), mailbox.Mailbox, nil, garbage)
	alice.say(team, "before", nil)

	era := actor.FirstEra
	owes, _ := proto.Marshal(&storepb.QuarantineRow{OwesEra: true})
	for _, id := range []string{team, "bob2"} {
		r := c.shards[shardOf(id)]
		r.store.Put(r.cfg.Space.Key("", mailbox.Era), mailbox.U32(uint32(era)))
		r.store.Put(r.cfg.Space.Key("", mailbox.Quarantine, []byte(id)...), owes)
	}
	c.crash(1)
	repair()
	c.after(3 * time.Minute)
	if c.expectQuarantined(); c.shards[1].actors.find(team) != nil {
		t.Error("the group still waits for a branch")
	}

	connect(c, bob)
	alice.say(team, "after", nil)
	c.rest()
	bob.expect("CREATED", "before", "after")
	if bob.written <= era.Floor() || bob.orders[2] != era.Floor()+1 {
		t.Errorf("bob has seq %d and orders %v", bob.written, bob.orders)
	}
	bob.ack()
	c.after(time.Minute)
	if n := c.stored(2, group.BranchID(team), mailbox.Entry); n != 0 {
		t.Errorf("the branch keeps %d entries", n)
	}
}
