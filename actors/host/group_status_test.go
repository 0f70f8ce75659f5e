package host

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/hook"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// chatWithBot is a chat in which webhook-users names bot2.
func chatWithBot(t *testing.T) *chat {
	c := newChat(t, 100)
	filter, err := hook.NewFilter([]string{"message.accepted"}, []string{"bot2"})
	if err != nil {
		t.Fatal(err)
	}
	adjust := c.adjust
	c.adjust = func(cfg *Config) {
		adjust(cfg)
		cfg.Webhooks = filter
	}
	for _, r := range c.each() {
		r.SetWebhooks(filter, 0)
	}
	return c
}

func (c *chat) manage(user string, m *nodepb.ManageUser) {
	c.must(c.ask(user, &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: m}}))
	c.rest()
}

func (c *chat) ban(user string, banned bool) {
	c.manage(user, &nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: banned}})
}

func (c *chat) logOut(user string) {
	c.manage(user, &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: 1}})
}

// An owner who cannot act leaves a group that nobody can manage. Release 0.2 told a group nothing of its members.
func TestSuccessorCanAct(t *testing.T) {
	create := func(c *chat, kind string) {
		c.register("alice")
		c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: &nodepb.CreateGroup{Channel: kind == "channel"}}}))
		for _, name := range []string{"bob2", "bot2", "carol", "dave"} {
			if c.register(name); name == "bot2" {
				c.logOut(name)
			}
			c.must(c.set("alice", name, storepb.GroupMember_ADMIN.Enum()))
		}
		c.ban("bob2", true)
		c.ban("carol", true)
		c.ban("carol", false)
	}
	open := func(c *chat, kind string) { c.openOld("admins-of-a-" + kind) }

	for rows, begin := range map[string]func(*chat, string){"old rows": open, "new rows": create} {
		for _, kind := range []string{"group", "channel"} {
			c := chatWithBot(t)
			begin(c, kind)
			c.must(c.remove("alice", "alice"))
			c.after(2 * time.Second)
			c.ban("carol", true) // an owner who has taken over is an owner like any other
			if got := c.members("dave"); !slices.Equal(got, []string{"bob2 ADMIN", "bot2 ADMIN", "carol OWNER", "dave ADMIN"}) {
				t.Errorf("%s of a %s: %v", rows, kind, got)
			}
		}
	}
}

// A bot never acks, unless it has a device.
func TestReceiptsDoNotWaitForABot(t *testing.T) {
	for rows, begin := range map[string]func(*chat) []*phone{
		"old rows": func(c *chat) []*phone { return c.openOld("group-with-bot", "alice", "bob2") },
		"new rows": func(c *chat) []*phone {
			phones := c.team("alice", "bob2", "bot2")
			c.logOut("bot2")
			return phones
		},
	} {
		c := chatWithBot(t)
		phones := begin(c)
		alice, bob := phones[0], phones[1]
		expect := func(when string, delivered, read uint64) {
			t.Helper()
			c.after(3 * time.Second)
			if r := alice.receipt; r.GetDelivered() != delivered || r.GetRead() != read || len(r.GetUndelivered()) > 0 {
				t.Errorf("%s, %s: receipt %v", rows, when, r)
			}
		}
		connect(c, alice, bob)
		first := alice.send("hello").GetSent().GetOrder()
		c.rest()
		bob.ack()
		bob.read(first)
		expect("only the bot lacks it", first, first)
		c.must(c.remove("alice", "bob2"))
		c.after(3 * time.Second)
		second := alice.send("hello, bot").GetSent().GetOrder()
		expect("alone with the bot", second, first)
		c.link("bot2")
		c.must(alice.send("hello, device"))
		expect("the bot has a device", second, first)
	}
}

// A member's removal reaches the group before the report of its ack.
func TestReceiptCountsTheLastRecipientWhoLeft(t *testing.T) {
	for _, then := range []string{"nothing", "another joins", "it returns", "a crash", "its account is gone"} {
		for _, reads := range []bool{false, true} {
			c := newChat(t, 100)
			phones := c.team("alice", "bob2")
			alice, bob := phones[0], phones[1]
			c.register("carol")
			connect(c, bob)
			got := alice.send("got").GetSent().GetOrder()
			c.after(2 * time.Second)
			if bob.ack(); reads {
				bob.read(got)
			}
			missed := alice.send("missed").GetSent().GetOrder()
			if then == "its account is gone" {
				c.start("bob2", &nodepb.Ask{Asker: "bob2", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}})
				c.rest()
			} else {
				c.must(c.remove("bob2", "bob2"))
			}
			want := &storepb.Receipt{Delivered: missed, Undelivered: []*storepb.Range{{First: missed, Last: missed}}}
			switch then {
			case "nothing":
				want = &storepb.Receipt{Delivered: got}
			case "it returns":
				c.must(c.set("alice", "bob2", nil))
			case "a crash":
				c.crash(1)
				fallthrough
			default:
				c.must(c.set("alice", "carol", nil))
			}
			c.after(3 * time.Second)
			connect(c, alice)
			r := alice.receipt
			same := slices.EqualFunc(r.GetUndelivered(), want.GetUndelivered(), func(a, b *storepb.Range) bool { return a.GetFirst() == b.GetFirst() })
			if !same || r.GetDelivered() != want.GetDelivered() || (r.GetRead() == got) != reads {
				t.Errorf("%s, reads %v: receipt %v", then, reads, r)
			}
		}
	}
}

// Nobody asks for the banned user, and its shard restarts. The group still learns that the ban is over.
func TestBanEndsByItself(t *testing.T) {
	for then, want := range map[string]string{"nothing": "bob2 OWNER", "a crash": "bob2 OWNER", "a ban without an end": "bob2 MEMBER"} {
		c := newChat(t, 100)
		c.team("alice", "bob2", "carol")
		until := c.now + uint64(time.Hour.Milliseconds())
		c.manage("bob2", &nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: true}, BannedUntil: until})
		c.jump(59 * time.Minute)
		link := &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}}
		if a := c.ask("bob2", link); a.GetFault().GetReason() != fault.ReasonBanned {
			t.Fatalf("before the end: %v", a)
		}

		c.after(5 * time.Second)
		switch then {
		case "a crash":
			for shard := range c.shards {
				c.crash(uint32(shard))
			}
		case "a ban without an end":
			c.ban("bob2", true)
		}
		c.jump(2 * time.Minute)
		c.after(2 * time.Second)

		c.must(c.remove("alice", "alice"))
		c.after(2 * time.Second)
		if got := c.members("carol"); got[0] != want {
			t.Errorf("after %s: %v, want %s", then, got, want)
		}
	}
}
