package host

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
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
					c.level = feature.Recovery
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
					c.after(2 * limits.AckDelay)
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
