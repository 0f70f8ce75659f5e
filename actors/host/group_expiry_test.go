package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A disappearing message must not stay on disk behind an older entry, even if release 0.2 has stored it.
func TestExpiredEntriesLeaveTheMiddleOfALog(t *testing.T) {
	const brief = 130
	const kept = 1 + 1 + brief + 1 // the order of the last message
	for name, begin := range map[string]func(*chat) []*phone{
		"old rows": func(c *chat) []*phone { return c.openOld("brief-messages", "alice", "bob2") },
		"new rows": func(c *chat) []*phone {
			phones := c.team("alice", "bob2")
			c.must(c.ask(team, phones[0].message("a day", 24*time.Hour)))
			for range brief {
				c.must(c.ask(team, phones[0].message("brief", time.Minute)))
			}
			c.must(phones[0].send("kept"))
			return phones
		},
	} {
		c := newChat(t, 100)
		phones := begin(c)
		alice, bob := phones[0], phones[1]
		expect := func(after time.Duration, kind mailbox.Kind, want int) {
			t.Helper()
			c.jump(after)
			c.jump(10 * time.Minute)
			if own, copied := c.stored(1, team, kind), c.stored(2, group.BranchID(team), kind); own != want || copied != want {
				t.Fatalf("%s: the group has %d rows and the branch %d, want %d", name, own, copied, want)
			}
		}
		c.rest()
		expect(time.Hour, mailbox.Entry, 3)
		c.must(c.ask(team, alice.message("last", time.Minute)))
		c.rest()
		c.crash(1)
		c.crash(2)
		expect(15*time.Minute, mailbox.Entry, 3)
		expect(24*time.Hour, mailbox.Entry, 2)

		connect(c, alice, bob)
		bob.expect("CREATED", "kept")
		bob.ack()
		c.after(3 * time.Second)
		if lost := alice.receipt.GetUndelivered(); !ranges.Contains(lost, kept-1) || ranges.Contains(lost, kept) || !ranges.Contains(lost, kept+1) {
			t.Errorf("receipt %v", alice.receipt)
		}
		expect(limits.TimeToLive, mailbox.Entry, 0)
	}
}

// A long log takes several passes, and has more spans than its row keeps.
func TestExpiredPostsLeaveALongLog(t *testing.T) {
	c := newChat(t, 100)
	alice := c.register("alice")
	c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: &nodepb.CreateGroup{Channel: true}}}))
	const each = 3000
	for i := range 3 * each {
		c.must(c.ask(team, alice.message("post", time.Duration(1+i%3)*time.Hour)))
	}
	c.jump(30 * time.Minute)
	for left := 2; left >= 0; left-- {
		c.jump(time.Hour)
		c.after(30 * time.Second)
		if n := c.stored(1, team, mailbox.Entry); n != 1+left*each {
			t.Fatalf("%d entries, want %d", n, 1+left*each)
		}
	}
}

// A later member cannot read the message that set the timer, so the group remembers it.
func TestGroupRemembersItsTimer(t *testing.T) {
	c := newChat(t, 100)
	alice := c.team("alice", "bob2")[0]
	control := func(payload string, timer *uint32) {
		m := alice.message(payload, 0)
		m.GetSend().Kind, m.GetSend().Timer = uint32(clientpb.Kind_CONTROL), timer
		c.must(c.ask(team, m))
	}
	c.must(alice.send(`{"timer":{"seconds":2}}`))
	for _, payload := range []string{`{"timer":{"seconds":60}}`, `{"timer":{}}`, ` {"timer": {"seconds": "90"}, "new": 1}`, `{"timer":{"seconds":-1}}`, `{"edit":{"text":"timer"}}`} {
		control(payload, nil)
	}
	c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Encrypted: new(true)}}}))
	control(`{"timer":{"seconds":3}}`, nil) // members ignore plaintext now
	control("sealed", new(uint32(300)))
	c.crash(1)
	var got []uint32
	for _, timer := range c.call("bob2", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{}}).GetGroup().GetTimers() {
		got = append(got, timer.GetSeconds())
	}
	if fmt.Sprint(got) != "[60 0 90 300]" {
		t.Errorf("timers %v", got)
	}
}
