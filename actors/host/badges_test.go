package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// sendToDelete sends a message without a notification, and returns the option that deletes it.
func (p *phone) sendToDelete(to string) (order uint64, deletion func(*nodepb.Send)) {
	var id []byte
	sent := p.sendTo(to, withPush(clientpb.Send_NONE), func(m *nodepb.Send) { id = m.GetId() })
	return sent.GetOrder(), func(m *nodepb.Send) {
		asControl(m)
		m.ReplyTo, m.Payload = id, []byte(`{"delete": {}}`)
	}
}

func (p *phone) dismiss(peer string, orders ...uint64) {
	p.chat.must(p.request(&nodepb.Ask{Body: &nodepb.Ask_Dismiss{Dismiss: &nodepb.Dismiss{Peer: peer, Orders: orders}}}))
}

// A message that is gone leaves the count once, whoever reports it and whether or not it was fetched.
func TestDeletedMessagesAreNotUnread(t *testing.T) {
	for to, peer := range map[string]string{"bob2": "ann1", team: team} {
		c := newChat(t, 1000)
		phones := c.team("ann1", "bob2", "cat2")
		ann, bob, cat, tablet := phones[0], phones[1], phones[2], c.link("ann1")
		expect := func(unread int) {
			t.Helper()
			c.rest()
			if first := bob.conversations()[0]; fmt.Sprint(first.GetPeer(), first.GetUnread()) != fmt.Sprint(peer, unread) {
				t.Fatalf("%v, want %d unread of %s", first, unread, peer)
			}
		}
		kept, deleteKept := ann.sendToDelete(to)
		fetched, deleteFetched := ann.sendToDelete(to)
		c.rest()
		bob.fetch()
		_, deleteWaiting := ann.sendToDelete(to)
		cat.sendTo(to, deleteKept)
		ann.sendTo(to, deleteKept, func(m *nodepb.Send) { m.Payload = []byte(`{"edit":{"text":"delete"}}`) })
		expect(3)
		ann.sendTo(to, deleteWaiting)
		ann.sendTo(to, deleteWaiting)
		expect(2)
		c.crash(1)
		c.crash(2)
		tablet.sendTo(to, deleteFetched)
		expect(1)
		bob.fetch()
		expect(1)
		bob.dismiss(peer, fetched, fetched+2, 0, 1000)
		expect(1)
		bob.dismiss(peer, kept)
		expect(0)
		ann.sendTo(to)
		bob.markRead(peer, kept)
		expect(1)
	}
}

// The phone's badge follows every fall of the count, if its app can take that.
func TestBadgeIsUpdated(t *testing.T) {
	c := newPushChat(t)
	desktop, target := c.link("bob2"), fcmTarget("first")
	desktop.setTarget(fcmTarget("did not ask"))
	target.Badges = true
	c.bob.setTarget(target)
	expect := func(badge uint32) {
		t.Helper()
		if view := c.stillDue(c.expectPushes("bob2/1 badge")); view.GetTarget() == nil || view.GetBadge() != badge {
			t.Fatalf("the handler is told %v, want the badge %d", view, badge)
		}
	}
	for range 5 {
		c.ann.sendToDelete("bob2")
	}
	_, deletion := c.ann.sendToDelete(team)
	c.bob.fetch()
	desktop.fetch()
	c.bob.markRead("ann1", 1)
	c.expectPushes()
	desktop.markRead("ann1", 2)
	desktop.markRead("ann1", 3)
	expect(3)
	c.ann.sendTo(team, deletion)
	expect(2)
	desktop.dismiss("ann1", 5)
	expect(1)
	c.cat.sendTo("bob2", withPush(clientpb.Send_NONE), forOneSecond)
	c.jump(time.Second)
	expect(1)
	desktop.mute(&nodepb.SetMute{Peer: "ann1", Muted: true})
	expect(0)
	desktop.markRead("ann1", 5)
	c.expectPushes()
}

// A burst has one notification, whose badge may count only the first message.
func TestBadgeCountsTheRestOfABurst(t *testing.T) {
	c := newPushChat(t)
	c.link("bob2").setTarget(fcmTarget("did not ask"))
	target := fcmTarget("first")
	target.Badges = true
	c.bob.setTarget(target)
	burst := func() {
		t.Helper()
		for range 3 {
			c.ann.sendTo("bob2")
		}
		c.expectPushes("bob2/1 ann1", "bob2/2 ann1")
	}
	burst()
	c.jump(limits.PushBurst)
	if view := c.stillDue(c.expectPushes("bob2/1 badge")); view.GetTarget() == nil || view.GetBadge() != 3 {
		t.Fatalf("the handler is told %v", view)
	}

	// A notification carries the count itself, and a device that has fetched knows it.
	burst()
	c.cat.sendTo("bob2")
	c.jump(limits.PushBurst)
	c.expectPushes("bob2/1 cat2", "bob2/2 cat2")
	c.jump(limits.PushBurst)
	burst()
	c.bob.fetch()
	c.jump(limits.PushBurst)
	c.expectPushes()
}
