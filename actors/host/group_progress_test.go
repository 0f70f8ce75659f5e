package host

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (c *chat) whoReceived(sender string, order uint64) []string {
	r := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Receipts{Receipts: &nodepb.GetReceipts{Order: order}}}
	return c.call(sender, r).GetGroupReceipts().GetDelivered()
}

// A report is only in memory until it is confirmed. No later message makes up for it here.
func TestGroupProgressIsRepeatedUntilStored(t *testing.T) {
	for name, fault := range map[string]func(*chat){
		"the group's shard crashes": func(c *chat) { c.crash(1) },
		"both shards crash":         func(c *chat) { c.crash(1); c.crash(2) },
		"the group is unreachable":  func(c *chat) { c.shards[1].lose(); c.after(5 * time.Second); c.crash(1) },
	} {
		for wait := 200 * time.Millisecond; wait < 2*time.Second; wait += 150 * time.Millisecond {
			c := newChat(t, 100)
			c.shards[2].cfg.Idle = 100 * time.Millisecond
			phones := c.team("alice", "bob2", "carol")
			connect(c, phones[1])
			order := phones[0].send("hello").GetSent().GetOrder()
			c.after(3 * time.Second)
			phones[1].ack()
			c.settle()
			c.after(wait)
			fault(c)
			c.after(5 * time.Second)
			if a := c.shards[2].actors.find(group.BranchID(team)); a != nil && !a.core.Idle() {
				t.Errorf("%s after %v: the branch still repeats its report", name, wait)
			}
			c.crash(1)
			if who := c.whoReceived("alice", order); fmt.Sprint(who) != "[bob2]" {
				t.Errorf("%s after %v: received by %v", name, wait, who)
			}
		}
	}
}

// The row of progress is bounded, and keeps no former member's name.
func TestGroupProgressRow(t *testing.T) {
	for _, want := range []struct{ members, rows int }{{4, 1}, {130, 0}} {
		c := meteredChat(t, 16, &groupCost{})
		var names []string
		for i := range want.members {
			names = append(names, fmt.Sprintf("u%d-in-%d", i, 3+i%16))
		}
		phones := c.team(names...)
		connect(c, phones...)
		order := phones[0].send("hello").GetSent().GetOrder()
		for _, p := range phones {
			p.ack()
		}
		c.after(5 * time.Second)
		if rows, who := c.stored(1, team, 'R'), c.whoReceived(names[0], order); rows != want.rows || len(who) != want.members-1 {
			t.Errorf("%+v: %d rows, and received by %d", want, rows, len(who))
		}
		c.must(c.remove(names[0], names[1]))
		if row, _, _ := c.shards[1].rowsOf(team).Get('R', nil); strings.Contains(string(row), names[1]) {
			t.Errorf("%+v: the row names a former member", want)
		}
	}
}

// Release 0.2 had no row of progress, and sent each report once, through the outbox.
func TestOldReportsAreKept(t *testing.T) {
	c := newChat(t, 100)
	c.openOld("report-in-outbox")
	if who := c.whoReceived("alice", 2); !slices.Contains(who, "carol") {
		t.Errorf("at first, received by %v", who)
	}
	c.after(5 * time.Second)
	c.crash(1)
	if who := c.whoReceived("alice", 2); fmt.Sprint(who) != "[bob2 carol]" {
		t.Errorf("received by %v", who)
	}
}

// A reference to an entry that the branch lacks would be skipped as expired.
func TestOfferEndsWithItsDroppedBatch(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2")
	bob, shard := phones[1], c.shards[2]
	connect(c, bob)
	bob.ack()
	c.after(3 * time.Second)
	if !shard.actors.hibernate(shard.actors.find("bob2")) {
		t.Fatal("Bob does not hibernate")
	}
	c.start(team, phones[0].message("hello", 0))
	c.shards[1].commit()
	for len(c.mail) > 0 {
		fifo.Shift(&c.mail)()
	}
	c.now += 30
	shard.Flush() // Bob is still loading
	shard.drop()
	c.settle()
	if n := c.stored(2, "bob2", mailbox.Entry); n != 0 {
		t.Errorf("Bob has %d references without the branch's copy", n)
	}
	c.after(2 * time.Second)
	bob.expect("CREATED", "hello")
}

// A branch waits with its report only while another of its members may have something to add.
func TestBranchReportsOnceItsMembersHaveAcked(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("alice", "bob2", "carol2")
	connect(c, phones...)
	order := phones[0].send("hello").GetSent().GetOrder()
	c.after(3 * time.Second)

	for i, want := range []string{"[]", "[bob2 carol2]"} {
		phones[1+i].ack()
		c.shards[2].batches.openFor(patience.Awaited) // so that no time passes
		c.settle()
		if who := c.whoReceived("alice", order); fmt.Sprint(who) != want {
			t.Errorf("after %d acks the group knows of %v, want %s", i+1, who, want)
		}
	}
}
