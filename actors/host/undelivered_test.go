package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Bob replaces a phone that has not acked Ann's message, and acks a later one on the new phone.
// No receipt may then count the first as delivered, unless the new phone can read it.
func TestReceiptAfterADeviceIsReplaced(t *testing.T) {
	const linkFirst, unlinkFirst, replaceOldest, ackFirst = "link, unlink", "unlink, link", "replaceOldest", "link, ack, unlink"
	for _, how := range []string{linkFirst, unlinkFirst, replaceOldest, ackFirst} {
		for _, kind := range []string{"direct", "payloads", "group"} {
			if how == replaceOldest && kind == "payloads" {
				continue // the message still waits for the eight other devices
			}
			t.Run(how+"/"+kind, func(t *testing.T) {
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
				link := &nodepb.LinkDevice{ReplaceOldest: how == replaceOldest}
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

				if !slices.Contains(bob.shown, "first") {
					t.Errorf("the new phone was shown %q", bob.shown)
				}
				page := c.ask(ann.own(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 100}}})).GetPage().GetEntries()
				r := page[len(page)-1].GetReceipt()
				if r.GetDelivered() != order+1 || ranges.Contains(r.GetUndelivered(), order) != (kind == "payloads") || ranges.Contains(r.GetUndelivered(), order+1) {
					t.Errorf("the new phone was shown %q, and the receipt for order %d is %v", bob.shown, order, r)
				}
			})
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

// Ann encrypts for Bob's phone, which is away. A script without keys acks the message. It can neither
// read the message nor tell Ann so. Her receipt must not move, and a device with keys must still get the message.
func TestAckOfADeviceWithoutKeys(t *testing.T) {
	for _, story := range []string{
		"send, script, script has keys, script acks, delivered",
		"send, script, script acks, open, phone acks, delivered",
		"script, send, script acks, open, phone acks, delivered",
		"send, script, script acks, open, new phone, unlink phone, open, new phone acks, delivered",
		"send, script, script acks, unlink phone, open, new phone, new phone acks, delivered",
		"script, send, script acks, unlink phone, open, new phone, new phone acks, delivered",
		"script, send, unlink phone, script acks, open, new phone, new phone acks, delivered",
		"send, unlink phone, script, script acks, open, new phone, new phone acks, delivered",
		"send, script, script acks, script has keys, open, unlink phone, undelivered",
		"send, script, script acks, unlink phone, script has keys, undelivered",
		"send, script, script acks, unlink phone, a month passes, undelivered",
	} {
		for _, to := range []string{"bob2", team} {
			t.Run(to+"/"+story, func(t *testing.T) {
				c := newChat(t, 100)
				phones := c.team("ann1", "bob2")
				ann, bob := phones[0], map[string]*phone{"phone": phones[1]}
				c.must(c.ask(bob["phone"].own(certify("phone"))))

				var order uint64
				for step := range strings.SplitSeq(story, ", ") {
					switch step {
					case "send":
						ask := ann.message("secret", 0)
						ask.GetSend().Kind = uint32(clientpb.Kind_ENCRYPTED)
						for _, name := range []string{"phone", "script"} {
							if p := bob[name]; p != nil && to != team {
								ask.GetSend().Payloads = append(ask.GetSend().Payloads, &nodepb.TargetPayload{User: "bob2", Device: p.origin.GetDevice(), Payload: []byte("secret")})
							}
						}
						order = c.must(c.ask(to, ask)).GetSent().GetOrder()
					case "script":
						bob[step] = c.link("bob2")
					case "new phone":
						bob[step] = c.link("bob2")
						c.must(c.ask(bob[step].own(certify(step))))
					case "script has keys":
						c.must(c.ask(bob["script"].own(certify("script"))))
					case "unlink phone":
						bob["phone"].unlink(bob["phone"])
					case "script acks", "phone acks", "new phone acks":
						p := bob[strings.TrimSuffix(step, " acks")]
						connect(c, p)
						p.ack()
						if !slices.Contains(p.shown, "secret") {
							t.Fatalf("%s, and was shown only %q", step, p.shown)
						}
					case "a month passes":
						c.jump(limits.TimeToLive + time.Hour)
					default:
						c.crash(2)
						c.after(2 * time.Second)
						if got := ann.fateOf(order); got != step {
							t.Fatalf("Ann's message is %s, want %s", got, step)
						}
					}
					c.after(2 * time.Second)
				}
			})
		}
	}
}

// fateOf says what the receipts in the phone's mailbox tell of an order.
func (p *phone) fateOf(order uint64) string {
	fate := "open"
	for _, e := range p.chat.ask(p.own(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 100}}})).GetPage().GetEntries() {
		if r := e.GetReceipt(); ranges.Contains(r.GetUndelivered(), order) {
			fate = "undelivered"
		} else if r.GetDelivered() >= order {
			fate = "delivered"
		}
	}
	return fate
}
