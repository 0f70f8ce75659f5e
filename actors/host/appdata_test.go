package host

import (
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func mentioning(users ...string) func(*nodepb.Send) {
	return func(m *nodepb.Send) { m.Mentions = users }
}

// A mention reaches a hibernated member through a mute, even if its shard crashes on the way.
func TestMentionPassesAMute(t *testing.T) {
	for _, endless := range []bool{true, false} {
		c := newPushChat(t)
		mute := &nodepb.SetMute{Peer: team, Muted: true}
		if !endless {
			mute.Until = c.now + 1<<30
		}
		c.bob.mute(mute)
		c.bob.mute(&nodepb.SetMute{Peer: "ann1", Muted: true})
		c.bob.block("cat2")
		send := func(p *phone, to string, options ...func(*nodepb.Send)) {
			c.jump(2 * time.Minute)
			c.jump(2 * time.Minute)
			p.sendTo(to, options...)
		}
		send(c.ann, team, mentioning("cat2", "stranger2"))
		send(c.cat, team, mentioning("bob2"))
		send(c.ann, "bob2", mentioning("bob2"))
		send(c.ann, team, mentioning("bob2"), withPush(clientpb.Send_NONE))
		for range 20 {
			c.ann.sendTo(team)
		}
		c.expectPushes()

		send(c.ann, team, mentioning("BOB2"))
		job := c.expectPushes("bob2/1 " + team)
		send(c.ann, team)
		c.crash(2)
		c.expectPushes()
		if !job.GetMention() || c.stillDue(job).GetTarget() == nil {
			t.Errorf("the job %v is not due", job)
		}

		c.losePush = true
		send(c.ann, team, mentioning("bob2"))
		c.expectPushes()
		c.losePush = false
		c.crash(2)
		c.expectPushes("bob2/1 " + team)
	}
}

// A flood of long drafts is thinned out, and leaves the group's rate to messages.
func TestDraftsGiveWayToMessages(t *testing.T) {
	c := newPushChat(t)
	c.cat.block("ann1")
	connect(c.chat, c.bob, c.cat)
	draft := strings.Repeat("a", limits.Draft)
	for range 10 {
		c.tell(team, &nodepb.Typing{Origin: c.ann.origin, Account: c.accounts["ann1"], On: true, Draft: draft})
	}
	c.settle()
	c.ann.sendTo(team)
	c.bob.expect("CREATED", "ann1 types in "+team+draft, "hi")
	c.cat.expect("CREATED", "hi")
}

// The mark alone makes a bot, without webhook-users.
func TestReceiptsDoNotWaitForAMarkedBot(t *testing.T) {
	c := newChat(t, 100)
	alice := c.team("alice", "bot2")[0]
	c.logOut("bot2")
	connect(c, alice)
	order := alice.send("hello").GetSent().GetOrder()
	for _, bot := range []bool{false, true} {
		c.must(c.ask("bot2", &nodepb.Ask{Server: true, Asker: "bot2", Body: &nodepb.Ask_PatchProfile{PatchProfile: &nodepb.PatchProfile{Bot: &bot}}}))
		c.after(3 * time.Second)
		if (alice.receipt.GetDelivered() == order) != bot {
			t.Errorf("bot %v: receipt %v", bot, alice.receipt)
		}
	}
}

// Mentions travel outside the ciphertext, so they pass a mute in an encrypted group too.
func TestMentionInAnEncryptedGroup(t *testing.T) {
	c := newPushChat(t)
	on := true
	c.must(c.call("ann1", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Encrypted: &on}}}))
	c.bob.mute(&nodepb.SetMute{Peer: team, Muted: true})
	encrypted := func(m *nodepb.Send) { m.Kind = uint32(clientpb.Kind_ENCRYPTED) }
	c.ann.sendTo(team, encrypted)
	c.expectPushes()
	c.ann.sendTo(team, encrypted, mentioning("bob2"))
	if job := c.expectPushes("bob2/1 " + team); !job.GetMention() {
		t.Errorf("the job %v is not for a mention", job)
	}
}
