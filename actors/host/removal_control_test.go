package host

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// An edit cannot be removed without its target, so the answer must not say that it was.
func TestRemovalOfAnEditIsRefused(t *testing.T) {
	for _, tc := range []struct {
		where string
		keep  uint64
		age   time.Duration
	}{{"mailbox", 0, time.Second}, {"history", actor.Forever, 31 * 24 * time.Hour}} {
		c := chatKeeping(t, tc.keep)
		alice, _ := c.register("alice"), c.register("bob2")
		edit := alice.say("bob2", secretEdit, alice.say("bob2", "hi", nil))
		c.jump(tc.age)
		if got := c.ask("bob2", c.removal("alice", "bob2", edit)); got.GetFault().GetCode() != fault.NoSuchMessage().GetCode() {
			t.Errorf("removing an edit from the %s: %v", tc.where, got)
		}
	}
}

// unnamedEdit sends an encrypted edit as released clients do: without its target, and to a user without a common payload.
func (p *phone) unnamedEdit(to, text string) []byte {
	ask := p.draft(secretEdit, nil)
	m := ask.GetSend()
	if m.Payload = []byte("\xE2\xEE" + text); to != team {
		m.Payload, m.Payloads = nil, []*nodepb.TargetPayload{{User: to, Device: 1, Payload: m.GetPayload()}}
	}
	p.chat.must(p.chat.ask(to, ask))
	return m.GetId()
}

// No removal would find such an edit in a history.
func TestHistoryKeepsNoUnnamedEdit(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	alice, _ := c.register("alice"), c.register("bob2")
	alice.unnamedEdit("bob2", "secret")
	if c.rest(); c.stored(1, "alice", 'H')+c.stored(2, "bob2", 'H') != 0 {
		t.Error("a history has the edit")
	}
}

// A client that has read such an edit removes it by its own id, and nothing else goes.
func TestRemovalOfAnUnnamedEdit(t *testing.T) {
	withAndWithoutHistory(t, func(t *testing.T, c *chat) {
		phones := c.team("alice", "bob2")
		alice, bob := phones[0], phones[1]
		c.must(c.ask("bob2", c.removal("alice", "bob2", alice.unnamedEdit("bob2", "secret"))))

		find := func(by, author string, id []byte) *nodepb.FoundMessage {
			return c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_FindMessage{FindMessage: &nodepb.FindMessage{Id: id, Author: author}}}).GetFoundMessage()
		}
		edit, text := alice.unnamedEdit(team, "secret"), alice.say(team, "stays", nil)
		alice.unnamedEdit(team, "other")
		if find("alice", "alice", text).GetOrder()+find("alice", "bob2", edit).GetOrder()+find("bob2", "alice", edit).GetOrder() != 0 {
			t.Error("the search finds a text, another author's edit, or one that the asker may not remove")
		}
		removal := c.removal("alice", team, edit)
		removal.GetGroup().GetRemoveMessage().Found = find("alice", "alice", edit)
		c.must(c.ask(team, removal))
		c.expectNoSecret()
		connect(c, bob)
		bob.expect("CREATED", "stays", "\xE2\xEEother")
		bob.expectUnreadInAll(1)

		// An edit with the id of another member's message must not take that along.
		forged := bob.draft(secretEdit, nil)
		forged.GetSend().Id, forged.GetSend().Payload = text, []byte("\xE2\xEEsecret")
		c.must(c.ask(team, forged))
		removal = c.removal("alice", team, text)
		removal.GetGroup().GetRemoveMessage().Found = find("alice", "bob2", text)
		c.must(c.ask(team, removal))
		c.expectNoSecret()
		if found := find("alice", "", text); found.GetAuthor() != "alice" || found.GetRemoved() {
			t.Errorf("the message is now %v", found)
		}
		if c.stored(1, team, 'H') > 0 {
			c.expectPast("bob2", "CREATED", "stays")
		}
	})
}
