package host

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// inBothKindsOfChat runs a test in a direct chat and in a group, with history. Ann writes to the
// conversation to, which Bob knows as peer.
func inBothKindsOfChat(t *testing.T, test func(t *testing.T, ann, bob *phone, to, peer string)) {
	for to, peer := range map[string]string{"bob2": "ann1", team: team} {
		t.Run(to, func(t *testing.T) {
			c := chatKeeping(t, actor.Forever)
			phones := c.team("ann1", "bob2")
			test(t, phones[0], phones[1], to, peer)
		})
	}
}

// expectReceipt checks the receipt that waits for the device.
func (p *phone) expectReceipt(by string, delivered, read uint64, undelivered ...uint64) {
	p.chat.t.Helper()
	p.chat.after(3 * time.Second)
	var r *storepb.Receipt
	for _, e := range p.request(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 100}}}).GetPage().GetEntries() {
		if e.GetReceipt().GetBy() == by {
			r = e.GetReceipt()
		}
	}
	var lost []uint64
	for _, run := range r.GetUndelivered() {
		lost = append(lost, run.GetFirst(), run.GetLast())
	}
	if got, want := fmt.Sprint(r.GetDelivered(), r.GetRead(), lost), fmt.Sprint(delivered, read, undelivered); got != want {
		p.chat.t.Fatalf("the receipt has delivered, read and undelivered %s, want %s", got, want)
	}
}

// expectUnread checks one conversation's count at once, and returns the order that the list gives.
func (p *phone) expectUnread(peer string, want uint64) uint64 {
	p.chat.t.Helper()
	for _, s := range p.conversations() {
		if s.GetPeer() == peer && s.GetUnread() == want {
			return s.GetOrder()
		}
	}
	p.chat.t.Fatalf("the list is %v, want %d unread of %s", p.conversations(), want, peer)
	return 0
}

// clear clears a conversation, or one message of it.
func (p *phone) clear(peer string, id []byte) {
	m := &nodepb.ClearHistory{Conversation: peer, Id: id}
	if peer == team {
		p.chat.must(p.chat.call(p.origin.GetUser(), &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ClearHistory{ClearHistory: m}}))
	} else {
		p.chat.must(p.request(&nodepb.Ask{Body: &nodepb.Ask_ClearHistory{ClearHistory: m}}))
	}
}

// Messages wait for Bob's closed browser, and he reads them in the history of a new one.
func TestReadingInTheHistoryDelivers(t *testing.T) {
	for _, waiting := range []int{1, 9} { // a summary stands for the longer backlog
		inBothKindsOfChat(t, func(t *testing.T, ann, old *phone, to, peer string) {
			c := ann.chat
			var last uint64
			for range waiting {
				last = ann.sendTo(to).GetOrder()
			}
			c.rest()
			browser := c.link("bob2")
			ann.sendTo(to)
			c.crash(2)

			browser.markRead(peer, last)
			ann.expectReceipt(to, last, last)
			c.crash(2)
			browser.fetch()
			ann.expectReceipt(to, last+1, last)

			old.fetch()
			if len(old.shown) < waiting+1 {
				t.Errorf("the old browser got only %q", old.shown)
			}
		})
	}
}

// A new device without keys cannot see a waiting message that was encrypted for the old device.
func TestReadingDoesNotDeliverWhatTheDeviceCannotSee(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	ann, old := c.register("ann1"), c.register("bob2")
	ann.sendTo("bob2", func(m *nodepb.Send) {
		m.Kind, m.Payloads = uint32(clientpb.Kind_ENCRYPTED), []*nodepb.TargetPayload{{User: "bob2", Device: 1, Payload: []byte("x")}}
	})
	bob := c.link("bob2")
	ann.sendTo("bob2")
	bob.fetch()
	bob.markRead("ann1", 2)
	ann.expectReceipt("bob2", 0, 2)
	bob.unlink(old)
	ann.expectReceipt("bob2", 2, 2, 1, 1)
}

// A client that only shows a group's pages never fetches its mailbox, which also fills up.
func TestReadingAGroupWithoutTheMailbox(t *testing.T) {
	c := chatKeeping(t, 0)
	phones := c.team("ann1", "bob2")
	ann, bob := phones[0], phones[1]
	for _, count := range []uint64{2, 50} {
		var last uint64
		for range count {
			last = ann.sendTo(team).GetOrder()
		}
		c.rest()
		bob.dismiss(team, last)
		bob.expectUnread(team, count-1)
		beyond := &nodepb.Ask{Body: &nodepb.Ask_Read{Read: &nodepb.Read{Peer: team, Order: last + 1}}}
		if f := bob.request(beyond).GetFault(); f.GetCode() != "invalid_argument" {
			t.Fatalf("a read beyond the log got %v", f)
		}
		bob.markRead(team, last)
		bob.expectUnread(team, 0)
		ann.expectReceipt(team, last, last)
	}
}

func TestClearedMessagesAreNotUnread(t *testing.T) {
	for _, fetches := range []bool{false, true} {
		inBothKindsOfChat(t, func(t *testing.T, ann, bob *phone, to, peer string) {
			c := ann.chat
			ann.say(to, "one", nil)
			second := ann.say(to, "two", nil)
			own := bob.say(peer, "own", nil)
			ann.say(to, "three", nil)
			if c.rest(); fetches {
				bob.fetch()
			}

			bob.clear(peer, own)
			bob.expectUnread(peer, 3)
			bob.clear(peer, second)
			bob.expectUnread(peer, 2)
			bob.clear(peer, nil)
			bob.expectUnread(peer, 0)

			last := ann.sendTo(to).GetOrder()
			c.crash(2)
			c.after(3 * time.Second)
			bob.expectUnread(peer, 1)
			bob.fetch()
			bob.expectUnread(peer, 1)
			ann.expectReceipt(to, last, 0) // clearing is not reading
		})
	}
}

// The idempotency window has forgotten the message, but the history knows its order.
func TestAnOldDeletedMessageIsNotUnread(t *testing.T) {
	inBothKindsOfChat(t, func(_ *testing.T, ann, bob *phone, to, peer string) {
		const later = limits.IdempotencyWindow + 16
		bob.connect()
		id := ann.say(to, "old", nil)
		for range later {
			ann.sendTo(to)
			ann.chat.after(50 * time.Millisecond)
			bob.ack()
		}
		ann.say(to, removalNotice, id)
		ann.chat.rest()
		bob.expectUnread(peer, later)
	})
}

// No device got the message, because the one that it waited for is gone. Bob can still see it.
func TestAKeptMessageIsUnreadWithoutItsDevice(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	ann, old := c.register("ann1"), c.register("bob2")
	ann.sendTo("bob2")
	ann.sendTo("bob2", forOneSecond)
	bob := c.link("bob2")
	bob.unlink(old)
	c.jump(time.Second)
	bob.markRead("ann1", bob.expectUnread("ann1", 1))
	bob.expectUnread("ann1", 0)
}

func TestBadgeFallsWithAClearedChat(t *testing.T) {
	c := newPushChat(t)
	target := fcmTarget("first")
	target.Badges = true
	c.bob.setTarget(target)
	c.ann.sendToDelete("bob2")
	c.ann.sendToDelete(team)
	desktop := c.link("bob2")
	for i, peer := range []string{team, "ann1"} {
		desktop.clear(peer, nil)
		if view := c.stillDue(c.expectPushes("bob2/1 badge")); view.GetTarget() == nil || view.GetBadge() != uint32(1-i) {
			t.Errorf("after clearing %s, the handler is told %v", peer, view)
		}
	}
}

func TestReceiptsWaitForNobodyWhoCannotReceive(t *testing.T) {
	for how, shutOut := range map[string]func(*chat){
		"banned":     func(c *chat) { c.ban("cat2", true) },
		"logged out": func(c *chat) { c.logOut("cat2") },
	} {
		t.Run(how, func(t *testing.T) {
			c := chatKeeping(t, 0)
			phones := c.team("ann1", "bob2", "cat2")
			ann, bob := phones[0], phones[1]
			first := ann.sendTo(team).GetOrder()
			bob.fetch()
			bob.markRead(team, first)
			ann.expectReceipt(team, 0, 0)
			shutOut(c)
			ann.expectReceipt(team, first, first)

			// A message that nobody has is not delivered, even after somebody else has joined.
			c.must(c.remove("ann1", "bob2"))
			unseen := ann.sendTo(team).GetOrder()
			dan := c.register("dan1")
			c.must(c.set("ann1", "dan1", nil))
			dan.fetch()
			ann.expectReceipt(team, first, first)
			later := ann.sendTo(team).GetOrder()
			dan.fetch()
			ann.expectReceipt(team, later, first, unseen, later-1)

			c.ban("cat2", false)
			c.link("cat2")
			ann.sendTo(team)
			dan.fetch()
			ann.expectReceipt(team, later, first, unseen, later-1)
		})
	}
}

// A message stops counting when its timer ends, wherever it is by then.
func TestDisappearedMessagesAreNotUnread(t *testing.T) {
	for state, most := range map[string]uint64{"waiting": 5, "pushed": 5, "acked": limits.TimedRanges + 4} {
		for _, count := range []uint64{1, most} { // a summary stands for a longer backlog
			inBothKindsOfChat(t, func(t *testing.T, ann, bob *phone, to, peer string) {
				c := ann.chat
				if state == "pushed" {
					bob.setTarget(fcmTarget("first")) // so the mailbox takes a group's entries
				}
				send := func(seconds int, count uint64) {
					ann.say(to, fmt.Sprintf(`{"timer":{"seconds":%d}}`, seconds), nil)
					for range count {
						ann.sendTo(to)
						if c.after(100 * time.Millisecond); state == "acked" && count > 1 {
							bob.fetch()
						}
					}
				}
				send(0, 1)
				send(3000, 1)
				send(600, count)
				if c.rest(); state == "acked" {
					bob.fetch()
				}
				c.rest()
				c.crash(2)
				t.Logf("%d messages are %s", count, state)
				bob.expectUnread(peer, count+2)

				c.jump(10 * time.Minute)
				bob.expectUnread(peer, 2)
				browser := c.link("bob2")
				browser.expectUnread(peer, 2)
				bob.fetch()
				browser.expectUnread(peer, 2)
				c.jump(40 * time.Minute)
				browser.expectUnread(peer, 1)
			})
		}
	}
}

// Each direction has its own orders, so a read of the user's own could cover a message that it has not seen.
func TestReadingAnOwnOrderSaysWhichToSend(t *testing.T) {
	c := chatKeeping(t, actor.Forever)
	ann, bob := c.register("ann1"), c.register("bob2")
	ann.sendTo("bob2")
	bob.sendTo("ann1")
	read := &nodepb.Read{Peer: "ann1", Order: bob.sendTo("ann1").GetOrder()}
	if f := bob.request(&nodepb.Ask{Body: &nodepb.Ask_Read{Read: read}}).GetFault(); !strings.Contains(f.GetMessage(), "the other user's message") {
		t.Errorf("the answer is %v", f)
	}
	bob.expectUnread("ann1", 1)
}

// Ann's encrypted edit waits for Bob's lost phone, and his new one has no keys to read it. A key that
// her SDK has sent by itself holds no receipt back.
func TestReadingAGroupDoesNotDeliverAnEncryptedChange(t *testing.T) {
	control := func(push clientpb.Send_Push) func(*nodepb.Send) {
		return func(m *nodepb.Send) {
			m.Kind, m.Payload, m.Push = uint32(clientpb.Kind_CONTROL), []byte("\xE2\xEEsecret"), uint32(push)
		}
	}
	c := chatKeeping(t, 0)
	phones := c.team("ann1", "bob2")
	ann, lost := phones[0], phones[1]
	c.must(c.update("bob2", &nodepb.UpdateGroup{Encrypted: new(true)}))
	c.must(c.ask(lost.own(certify("lost"))))
	key := ann.sendTo(team, control(clientpb.Send_NONE)).GetOrder()
	edit := ann.sendTo(team, control(clientpb.Send_PUSH_UNSPECIFIED)).GetOrder()
	c.rest()

	bob := c.link("bob2")
	last := ann.sendTo(team).GetOrder()
	c.rest()
	bob.fetch()
	bob.markRead(team, last)
	ann.expectReceipt(team, key, last)
	if who := c.whoReceived("ann1", edit); len(who) > 0 {
		t.Errorf("the edit counts as received by %v", who)
	}
}
