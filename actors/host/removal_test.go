package host

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const removalNotice, secretEdit = `{"delete":{}}`, `{"edit":{"text":"secret 2"}}`

// withAndWithoutHistory runs a test twice. A sender's share of a mailbox is 10 entries.
func withAndWithoutHistory(t *testing.T, test func(t *testing.T, c *chat)) {
	for name, keep := range map[string]uint64{"off": 0, "forever": actor.Forever} {
		t.Run(name, func(t *testing.T) { test(t, chatKeeping(t, keep)) })
	}
}

func chatKeeping(t *testing.T, millis uint64) *chat {
	c := newChat(t, 40)
	adjust := c.adjust
	c.adjust = func(cfg *Config) {
		adjust(cfg)
		copy(cfg.Kinds, group.Kinds(group.Settings{TimeToLive: time.Hour, Members: 5, DeliveriesPerSecond: 1000, HistoryBytes: 16 << 10, ShardOf: shardOf}))
		cfg.History = func() actor.Retention { return actor.Retention{For: millis} }
	}
	for _, r := range c.each() {
		c.adjust(&r.cfg)
	}
	return c
}

// draft makes a text, or a CONTROL message if the payload is JSON.
func (p *phone) draft(payload string, replyTo []byte) *nodepb.Ask {
	ask := p.message(payload, 0)
	m := ask.GetSend()
	if m.Copy, m.ReplyTo = true, replyTo; payload[0] == '{' {
		m.Kind = uint32(clientpb.Kind_CONTROL)
	}
	return ask
}

func (p *phone) say(to, payload string, replyTo []byte) (id []byte) {
	ask := p.draft(payload, replyTo)
	p.chat.must(p.chat.ask(to, ask))
	return ask.GetSend().GetId()
}

// removal finds a message as the REST API does, and returns the request that removes it.
func (c *chat) removal(by, to string, id []byte) *nodepb.Ask {
	find := &nodepb.FindMessage{Id: id}
	m := &nodepb.RemoveMessage{Id: id, By: by, Notice: append(mailbox.U64(c.ids), id[8:]...)}
	if to != team {
		find.Peer, find.Author = to, by
		m.Found = c.ask(by, &nodepb.Ask{Body: &nodepb.Ask_FindMessage{FindMessage: find}}).GetFoundMessage()
		return &nodepb.Ask{Asker: by, Body: &nodepb.Ask_RemoveMessage{RemoveMessage: m}}
	}
	m.Found = c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_FindMessage{FindMessage: find}}).GetFoundMessage()
	return &nodepb.Ask{Asker: by, Body: &nodepb.Ask_Group{Group: &nodepb.GroupRequest{Account: c.accounts[by], Body: &nodepb.GroupRequest_RemoveMessage{RemoveMessage: m}}}}
}

func (c *chat) expectNoSecret() {
	c.t.Helper()
	for _, r := range c.each() {
		for _, id := range []string{"", "alice", "bob2", team, group.BranchID(team)} {
			for kind := range byte(127) {
				_ = r.rowsOf(id).Scan(kind, nil, nil, func(_, value []byte) error {
					if bytes.Contains(value, []byte("secret")) {
						c.t.Errorf("a row of kind %c of %q holds %q", kind, id, value)
					}
					return nil
				})
			}
		}
	}
}

func (p *phone) expectUnreadInAll(want uint64) {
	p.chat.t.Helper()
	var got uint64
	ask := &nodepb.Ask{Asker: p.origin.GetUser(), Device: 1, Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{}}}
	for _, c := range p.chat.ask(p.origin.GetUser(), ask).GetConversations().GetConversations() {
		got += c.GetUnread()
	}
	if got != want {
		p.chat.t.Errorf("%s has %d unread, want %d", p.origin.GetUser(), got, want)
	}
}

// commitAndCrash loses all that a shard sends for its next batch, and restarts both shards.
func (c *chat) commitAndCrash(shard uint32) {
	for c.loader.finish(0) {
	}
	c.shards[shard].Flush()
	c.shards[shard].commit()
	c.mail = nil
	c.crash(1)
	c.crash(2)
	c.after(3 * time.Second)
}

// The recipient's commit alone must finish a removal, through a full, summarized mailbox and a block.
func TestRemovalOfADirectMessage(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		alice, bob, tablet := c.register("alice"), c.register("bob2"), c.link("alice")
		id := alice.say("bob2", "secret", nil)
		alice.say("bob2", secretEdit, id)
		for range 8 {
			alice.say("bob2", "reply", id)
		}
		c.must(c.ask("bob2", &nodepb.Ask{Asker: "bob2", Device: 1, Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "alice", Blocked: true}}}))
		discarded := alice.say("bob2", "secret 3", nil)
		c.jump(5 * time.Minute)
		c.must(c.ask("bob2", c.removal("alice", "bob2", discarded)))
		c.start("bob2", c.removal("alice", "bob2", id))
		c.commitAndCrash(2)
		c.expectNoSecret()

		c.must(c.ask("bob2", c.removal("alice", "bob2", id)))
		bob.expectUnreadInAll(8)
		connect(c, bob, tablet)
		replies := slices.Repeat([]string{"reply"}, 8)
		bob.expect(append(replies, removalNotice)...)
		tablet.expect(append(replies, removalNotice, removalNotice)...)
	})
}

// The store lacks a message that shares its batch with the removal.
func TestRemovalInTheBatchOfItsMessage(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		alice, _, _ := c.register("alice"), c.register("bob2"), c.link("alice")
		send := alice.draft("secret", nil)
		removal := c.removal("alice", "bob2", send.GetSend().GetId())
		c.start("bob2", send)
		c.must(c.ask("bob2", removal))
		c.after(3 * time.Second)
		c.expectNoSecret()
	})
}

// A delivered message needs a notice even when its sender's share is full.
func TestRemovalPassesAFullMailbox(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		alice, bob := c.register("alice"), c.register("bob2")
		id := alice.say("bob2", "secret", nil)
		connect(c, bob)
		bob.ack()
		c.after(2 * time.Second)
		for range 10 {
			alice.say("bob2", "more", nil)
		}
		bob.shown = nil
		c.must(c.ask("bob2", c.removal("alice", "bob2", id)))
		bob.expect(removalNotice)
		bob.expectUnreadInAll(10)
		c.expectNoSecret()
	})
}

// A removal reaches a mailbox with a reference, one without, and the shard that its last member has left.
func TestRemovalInAGroup(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("dave", "alice", "bob2", "carol")
		dave, alice, bob, carol := phones[0], phones[1], phones[2], phones[3]
		connect(c, carol)
		id := alice.say(team, "secret", nil)
		alice.say(team, secretEdit, id)
		alice.say(team, "reply", id)
		stale := c.removal("dave", team, id)
		c.must(c.remove("dave", "bob2"))
		c.rest()
		if c.ask(team, stale).GetFault() == nil || c.ask(team, c.removal("carol", team, id)).GetFault() == nil {
			t.Fatal("a removal passed that misses a shard, or is by another member")
		}
		c.start(team, c.removal("dave", team, id))
		c.commitAndCrash(1)
		c.expectNoSecret()

		c.must(c.ask(team, c.removal("alice", team, id)))
		carol.shown, carol.written = nil, 0
		connect(c, alice, bob)
		bob.expect("CREATED", "reply", "REMOVED")
		for _, p := range []*phone{carol, dave} {
			p.expectUnreadInAll(1)
			connect(c, p)
			p.expect("CREATED", "reply", "REMOVED", removalNotice)
			p.expectUnreadInAll(1)
			p.ack()
		}
		c.after(3 * time.Second)
		if r := alice.receipt; r.GetDelivered() != 4 || !ranges.Contains(r.GetUndelivered(), 2) || ranges.Contains(r.GetUndelivered(), 4) {
			t.Errorf("receipt %v", r)
		}
	})
}

// A former member keeps its references to what is removed. A whole page of them must not stop its device.
func TestRemovalLeavesNoEmptyPage(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("alice", "bob2")
	alice, bob := phones[0], phones[1]
	id := alice.say(team, "secret", nil)
	for range 6 {
		alice.say(team, secretEdit, id)
	}
	c.must(c.remove("alice", "bob2"))
	c.rest()
	c.must(c.ask(team, c.removal("alice", team, id)))
	connect(c, bob)
	bob.expect("CREATED", "REMOVED")
}

// Released clients warn of a forgery if they get a plaintext notice in an encrypted chat.
func TestRemovalOfAnEncryptedMessageIsSilent(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("alice", "bob2")
		alice, bob := phones[0], phones[1]
		for _, to := range []string{"bob2", team} {
			send := alice.draft("secret", nil)
			send.GetSend().Kind = uint32(clientpb.Kind_ENCRYPTED)
			c.must(c.ask(to, send))
			c.must(c.ask(to, c.removal("alice", to, send.GetSend().GetId())))
		}
		for range 2 {
			connect(c, alice, bob)
			bob.expectUnreadInAll(0)
			c.commitAndCrash(2)
		}
		alice.send("later")
		connect(c, bob)
		alice.expect("CREATED")
		bob.expect("CREATED", "later")
		bob.expectUnreadInAll(1)
		c.expectNoSecret()
	})
}

// expectPast reads a member's history backwards and then forwards, in pages of 2.
func (c *chat) expectPast(user string, want ...string) {
	c.t.Helper()
	read := func(m *nodepb.ReadHistory) (*nodepb.HistoryPage, []string) {
		m.Conversation, m.Limit = team, 2
		page, p := c.call(user, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ReadHistory{ReadHistory: m}}).GetHistoryPage(), &phone{}
		for _, e := range page.GetEntries() {
			p.show(e)
		}
		return page, p.shown
	}
	page, part := read(&nodepb.ReadHistory{})
	backwards := part
	for page.GetBefore() != nil {
		page, part = read(&nodepb.ReadHistory{Before: page.GetBefore()})
		backwards = slices.Concat(part, backwards)
	}
	forwards := part
	for page.GetAfter() != nil {
		page, part = read(&nodepb.ReadHistory{After: page.GetAfter()})
		forwards = slices.Concat(forwards, part)
	}
	if !slices.Equal(backwards, want) || !slices.Equal(forwards, want) {
		c.t.Errorf("%s reads %q and %q, want %q", user, backwards, forwards, want)
	}
}

// The history and the log show a member the same pages.
func TestGroupHistoryByMember(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		alice := c.team("alice", "bob2")[0]
		id := alice.say(team, "first", nil)
		c.must(c.remove("alice", "bob2"))
		alice.send("between")
		c.expectPast("bob2")
		c.must(c.set("alice", "bob2", nil))
		alice.say(team, secretEdit, id)
		c.expectPast("bob2", "ADDED")

		visible := true
		c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{PastVisible: &visible}}}))
		c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ClearHistory{ClearHistory: &nodepb.ClearHistory{}}}))
		alice.send("last")
		c.crash(1)
		c.expectPast("alice", "last")
		c.expectPast("bob2", "CREATED", "first", secretEdit, "REMOVED", "between", "ADDED", "UPDATED", "last")
		c.accounts["bob2"]++ // the next owner of the name
		c.expectPast("bob2")
	})
}

// History outlives the log, but not a ttl, a timer, the retention or the group.
func TestGroupHistoryEnds(t *testing.T) {
	c := chatKeeping(t, uint64((3 * time.Hour).Milliseconds()))
	alice, timer := c.team("alice", "bob2")[0], func(s int) string { return fmt.Sprintf(`{"timer":{"seconds":%d}}`, s) }
	id := alice.say(team, "secret", nil)
	c.must(c.ask(team, alice.message("secret with a ttl", time.Minute)))
	for _, payload := range strings.Fields(timer(60) + " secret " + timer(0) + " stays") {
		alice.say(team, payload, nil)
	}
	c.jump(2 * time.Hour)
	c.must(c.ask(team, c.removal("alice", team, id)))
	c.expectPast("bob2", "CREATED", removalNotice, timer(60), timer(0), "stays")
	c.expectNoSecret()
	for _, end := range []func(){
		func() { c.jump(4 * time.Hour) },
		func() { c.must(c.call("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{}})) },
	} {
		alice.send("more")
		end()
		if c.rest(); c.stored(1, team, 'H') != 0 {
			t.Error("rows of history are left")
		}
	}
}

// At its quota, a group gives up its oldest history, but still delivers everything.
func TestGroupHistoryQuota(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	phones := c.team("alice", "bob2")
	sent := []string{"CREATED"}
	for _, letter := range "abcdef" {
		sent = append(sent, strings.Repeat(string(letter), 6<<10))
		phones[0].say(team, sent[len(sent)-1], nil)
	}
	c.expectPast("bob2", sent[len(sent)-3:]...)
	connect(c, phones[1])
	phones[1].expect(sent...)
}

// Edits go with their target: encrypted ones, and those that come during or after its removal.
func TestRemovalOfEveryEdit(t *testing.T) {
	for _, to := range []string{"bob2", team} {
		for kind, payload := range map[clientpb.Kind]string{clientpb.Kind_TEXT: secretEdit, clientpb.Kind_ENCRYPTED: "\xE2\xEEsecret"} {
			withAndWithoutHistory(t, func(t *testing.T, c *chat) {
				phones := c.team("alice", "bob2")
				alice, bob := phones[0], phones[1]
				c.link("alice")
				first := alice.draft("secret", nil)
				first.GetSend().Kind = uint32(kind)
				edit := func() *nodepb.Answer {
					ask := alice.draft(secretEdit, first.GetSend().GetId())
					ask.GetSend().Payload = []byte(payload)
					return c.ask(to, ask)
				}
				c.must(c.ask(to, first))
				c.must(edit())
				removal := c.removal("alice", to, first.GetSend().GetId())
				c.must(edit())
				c.must(c.ask(to, removal))
				c.commitAndCrash(1)
				if edit().GetFault() == nil {
					t.Errorf("%s has accepted a late edit", to)
				}
				c.expectNoSecret()
				if connect(c, bob); slices.Contains(bob.shown, removalNotice) != (kind == clientpb.Kind_TEXT) {
					t.Errorf("in %s, bob2 was shown %q", to, bob.shown)
				}
			})
		}
	}
}

// The group's commit alone must bring a former member the notice, once, even if only the history remembers that member.
func TestRemovalReachesAFormerMember(t *testing.T) {
	for _, age := range []time.Duration{time.Minute, 2 * time.Hour} {
		c := chatKeeping(t, actor.Forever)
		phones := c.team("alice", "bob2")
		bob, id := phones[1], phones[0].say(team, "secret", nil)
		c.must(c.remove("alice", "bob2"))
		connect(c, bob)
		bob.ack()
		c.rest()
		bob.disconnect()
		c.jump(age)
		for range 2 {
			ask := c.removal("alice", team, id)
			found := ask.GetGroup().GetRemoveMessage().GetFound()
			for _, e := range found.GetChanges() {
				found.Former = append(found.Former, &storepb.FormerMember{Member: e.GetMembers()[0]})
			}
			c.start(team, ask)
			c.commitAndCrash(1)
		}
		connect(c, bob)
		bob.expect("CREATED", "secret", "REMOVED", removalNotice)
		bob.expectUnreadInAll(0)
		bob.ack()
		if c.after(3 * time.Second); c.stored(2, "bob2", mailbox.Entry) != 0 {
			t.Error("the notice stays after its ack")
		}
	}
}
