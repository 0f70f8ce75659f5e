package host

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Bob replaces a phone that has not acked Ann's message, and acks a later one on the new phone.
// No receipt may then count the first as delivered, unless the new phone got it.
func TestReceiptAfterADeviceIsReplaced(t *testing.T) {
	const linkFirst, unlinkFirst, replaceOldest, ackFirst = "link, unlink", "unlink, link", "replaceOldest", "link, ack, unlink"
	for _, how := range []string{linkFirst, unlinkFirst, replaceOldest, ackFirst} {
		for _, kind := range []string{"direct", "payloads", "group"} {
			for _, backlog := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/backlog=%v", how, kind, backlog), func(t *testing.T) {
					c := newChat(t, 100)
					phones := c.team("ann1", "bob2")
					ann, old, to := phones[0], phones[1], "bob2"
					first := ann.message("first", 0)
					switch kind {
					case "group":
						to = team
					case "payloads":
						first.GetSend().Payloads = []*nodepb.TargetPayload{{User: "bob2", Device: 1, Payload: []byte("for the old phone")}}
					}
					order := c.must(c.ask(to, first)).GetSent().GetOrder()
					c.rest()

					for i := 1; how == replaceOldest && i < limits.Devices; i++ {
						c.link("bob2")
					}
					if how == unlinkFirst {
						old.unlink(old)
					}
					link := &nodepb.LinkDevice{Backlog: backlog, ReplaceOldest: how == replaceOldest}
					device := c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: link}})).GetLinked().GetDevice()
					bob := &phone{chat: c, origin: &nodepb.Origin{User: "bob2", Device: device}}
					if how == linkFirst {
						bob.unlink(old)
					}
					c.must(c.ask(to, ann.message("second", 0)))
					bob.connect()
					c.rest()
					bob.ack()
					c.after(2 * limits.AckDeferral)
					if how == ackFirst {
						bob.unlink(old)
						c.rest()
					}

					// A user's only device starts at the oldest waiting entry.
					got := slices.Contains(bob.shown, "first")
					if got != (how == unlinkFirst || backlog && kind != "payloads") {
						t.Errorf("the new phone was shown %q", bob.shown)
					}
					page := c.ask(ann.own(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 100}}})).GetPage().GetEntries()
					r := page[len(page)-1].GetReceipt()
					if r.GetDelivered() != order+1 || ranges.Contains(r.GetUndelivered(), order) == got || ranges.Contains(r.GetUndelivered(), order+1) {
						t.Errorf("the new phone was shown %q, and the receipt for order %d is %v", bob.shown, order, r)
					}
				})
			}
		}
	}
}

// Ann leaves before her message has arrived, and returns. The receipt for her next message covers
// the first one too, so it must say if that was lost.
func TestReceiptAfterItsSenderHasRejoined(t *testing.T) {
	for _, fate := range []string{"arrives", "expires", "loses its recipient"} {
		t.Run(fate, func(t *testing.T) {
			c := newChat(t, 100)
			phones := c.team("bob2", "ann1")
			reader, ann := phones[0], phones[1]
			connect(c, ann, reader)
			delivered := c.must(ann.send("delivered")).GetSent().GetOrder()
			c.rest()
			reader.ack()
			c.rest()
			reader.offline()
			open := c.must(c.ask(team, ann.message("open", time.Minute))).GetSent().GetOrder()
			c.must(c.remove("ann1", "ann1"))
			switch fate {
			case "expires":
				c.jump(2 * time.Minute)
			case "loses its recipient":
				reader = c.register("carol")
				c.must(c.set("bob2", "carol", nil))
				c.must(c.remove("bob2", "bob2"))
			}
			c.must(c.set(reader.origin.GetUser(), "ann1", nil))
			next := c.must(ann.send("next")).GetSent().GetOrder()
			connect(c, reader)
			reader.ack()
			c.after(2 * time.Second)

			r := ann.receipt
			lost := func(order uint64) bool { return ranges.Contains(r.GetUndelivered(), order) }
			if r.GetDelivered() != next || lost(delivered) || lost(next) || lost(open) != (fate != "arrives") {
				t.Errorf("orders %d, %d and %d have the receipt %v", delivered, open, next, r)
			}
		})
	}
}

// Ann encrypts for Bob's phone, which is lost. A device that is linked later acks the message. If it
// has no keys, it can neither read the message nor tell Ann so, and she did not know of it.
func TestAckOfALaterDeviceWithoutKeys(t *testing.T) {
	for _, newcomer := range []string{"has no keys", "is the only device", "publishes keys", "will ask"} {
		t.Run(newcomer, func(t *testing.T) {
			c := newChat(t, 100)
			phones := c.team("ann1", "bob2")
			ann, old := phones[0], phones[1]
			connect(c, ann)
			c.must(c.ask(old.own(certify("old"))))
			send := func(kind clientpb.Kind) uint64 {
				ask := ann.message(fmt.Sprint(kind, c.now), 0)
				ask.GetSend().Kind = uint32(kind)
				defer c.rest()
				return c.must(c.ask(team, ask)).GetSent().GetOrder()
			}
			plain, early := send(clientpb.Kind_TEXT), send(clientpb.Kind_ENCRYPTED)

			link := &nodepb.LinkDevice{Backlog: true, EncryptedBacklog: newcomer == "will ask"}
			if newcomer == "is the only device" {
				old.unlink(old)
				link.Backlog = false
			}
			device := c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: link}})).GetLinked().GetDevice()
			bob := &phone{chat: c, origin: &nodepb.Origin{User: "bob2", Device: device}}
			if newcomer == "publishes keys" {
				c.must(c.ask(bob.own(certify("new"))))
			}
			c.rest()
			late := send(clientpb.Kind_ENCRYPTED)
			c.crash(2)
			connect(c, bob)
			bob.ack()
			c.after(2 * time.Second)

			r, mute := ann.receipt, newcomer == "has no keys" || newcomer == "is the only device"
			lost := func(order uint64) bool { return ranges.Contains(r.GetUndelivered(), order) }
			if r.GetDelivered() != late || lost(plain) || lost(late) || lost(early) != mute {
				t.Errorf("orders %d, %d and %d have the receipt %v", plain, early, late, r)
			}
		})
	}
}
