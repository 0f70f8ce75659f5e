package host

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const oneDay = 24 * time.Hour

// pass lets days go by, and then the time in which a log deletes what has expired.
func (c *chat) pass(days int) {
	c.jump(time.Duration(days) * oneDay)
	c.jump(20 * time.Minute)
}

func (c *chat) expectRows(shard uint32, id string, kind mailbox.Kind, want int) {
	c.t.Helper()
	if got := c.stored(shard, id, kind); got != want {
		c.t.Fatalf("%q has %d rows of the kind %c, want %d", id, got, kind, want)
	}
}

// What waits for a user outlasts its quarantine on all its devices, unless the sender has chosen an end.
func TestMessagesOutlastTheQuarantineOfTheirRecipient(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2", "carol2")
	alice, bob, carol, tablet := phones[0], phones[1], phones[2], c.link("bob2")
	c.must(c.ask(team, alice.message("brief", oneDay)))
	c.must(c.ask("bob2", alice.message("brief", 2*oneDay)))
	alice.say("bob2", "direct", nil)
	alice.say("carol2", "direct", nil)
	c.must(alice.send("before"))
	c.rest()

	repair := c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
	bob.say("alice", "parked", nil)
	c.must(alice.send("meanwhile"))
	c.must(c.ask(team, alice.message("brief", oneDay)))
	c.rest()
	c.pass(40)
	c.expectQuarantined("bob2")
	c.expectRows(2, group.BranchID(team), mailbox.Entry, 3)

	repair()
	c.pass(20)
	c.expectQuarantined()
	connect(c, bob, tablet, carol)
	bob.expect("CREATED", "direct", "before", "meanwhile")
	tablet.expect("CREATED", "direct", "parked", "before", "meanwhile")
	carol.expect()
}

// A reprieve lasts as long as its quarantine did, whoever leads. Then everything expires as usual, and no row is left.
func TestReprieveEnds(t *testing.T) {
	c := newChat(t, 100)
	alice := c.team("alice", "bob2")[0]
	tablet := c.link("bob2")
	alice.say("bob2", "direct", nil)
	c.must(alice.send("to all"))
	c.rest()
	c.pass(29)

	repair := c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
	c.pass(2)
	c.crash(2)
	c.shards[2].log = slog.New(slog.DiscardHandler)
	c.pass(2)
	repair()
	c.pass(3)
	c.crash(2)
	c.pass(0)
	c.expectQuarantined()
	c.expectRows(2, "bob2", mailbox.Device, 2)
	c.expectRows(2, group.BranchID(team), mailbox.Entry, 2)
	if c.shards[2].actors.find("bob2") != nil {
		t.Error("the messages that are overdue keep their user awake")
	}

	c.pass(2)
	c.expectRows(2, "bob2", mailbox.Device, 1)
	c.expectRows(2, group.BranchID(team), mailbox.Entry, 0)
	c.expectRows(2, "", mailbox.Reprieve, 0)
	connect(c, tablet)
	tablet.expect()
}

// A message that waits in its group gets its whole time to live once it reaches a branch.
func TestMessagesOutlastTheQuarantineOfABranch(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2", "carol2")
	alice, bob, carol := phones[0], phones[1], phones[2]
	repair := c.damage(2, group.BranchID(team), mailbox.Head, nil, garbage)
	c.must(alice.send("kept"))
	c.must(c.ask(team, alice.message("brief", oneDay)))
	c.pass(40)
	c.expectQuarantined(group.BranchID(team))

	repair()
	c.pass(0)
	c.pass(29)
	connect(c, bob)
	bob.expect("kept")
	c.pass(1)
	connect(c, carol)
	carol.expect()
	c.expectRows(2, group.BranchID(team), mailbox.Entry, 0)
}

// The same holds for a message that its group had accepted, but not passed on.
func TestMessagesOutlastTheQuarantineOfTheirGroup(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2")
	c.start(team, phones[0].message("kept", 0))
	for c.stored(1, team, mailbox.Entry) < 2 {
		c.loader.finish(0)
		c.shards[1].Flush()
		c.shards[1].commit()
	}
	c.mail = nil
	repair := c.damage(1, team, mailbox.Mailbox, nil, garbage)
	c.pass(40)
	c.expectQuarantined(team)

	repair()
	c.pass(1)
	connect(c, phones[1])
	phones[1].expect("kept")
}

// After a message that came late, the next has a shorter life, so that a pass of the log would delete it.
func TestReprieveCoversTheMiddleOfALog(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2")
	repair := c.damage(2, group.BranchID(team), mailbox.Head, nil, garbage)
	c.must(phones[0].send("late"))
	c.pass(10)
	repair()
	c.pass(0)
	c.must(phones[0].send("next"))
	c.rest()

	repair = c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
	c.pass(40)
	repair()
	c.pass(1)
	connect(c, phones[1])
	phones[1].expect("CREATED", "late", "next")
}

// A reprieve is a row and a record, which neither an older version, an invented name nor a deleted user may get.
func TestWhoGetsNoReprieve(t *testing.T) {
	c := newChat(t, 100)
	c.level = feature.Reprieves - 1
	c.register("bob2")
	c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
	c.expectRows(2, "", mailbox.Reprieve, 0)
	c.level = feature.Reprieves
	c.rest()
	c.expectRows(2, "", mailbox.Reprieve, 1)
	c.must(c.ask("bob2", operatorsDeletion()))
	c.rest()
	c.expectRows(2, "", mailbox.Reprieve, 0)

	r := c.shards[2]
	r.cfg.Kinds.Of("bob2").Load = func(string, actor.Rows, []actor.Attachment) (actor.Core, error) { panic("a bug") }
	for i := range 2 * limits.FaultyActors {
		c.tell(fmt.Sprint(i, " invented2"), &nodepb.Typing{})
		c.settle()
	}
	c.rest()
	if len(r.quarantine.records) > limits.FaultyActors {
		t.Errorf("the shard remembers %d actors", len(r.quarantine.records))
	}
	c.expectRows(2, "", mailbox.Reprieve, 0)
}

// If Raft loses the batch that begins a reprieve, the leader stores it again.
func TestLostBatchOfAReprieve(t *testing.T) {
	c := newChat(t, 100)
	c.level = feature.Reprieves - 1
	c.register("bob2")
	c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
	c.level = feature.Reprieves
	r := c.shards[2]
	for r.Tick(); !r.busy; c.now += 10 {
		r.Flush()
	}
	r.drop()
	c.expectRows(2, "", mailbox.Reprieve, 0)
	c.rest()
	c.expectRows(2, "", mailbox.Reprieve, 1)
}
