package messages

import (
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// tracingRefusals reports the faults of a route that sends. It goes around the authentication, which
// applies the device's rate limit before the body is read.
func tracingRefusals(send rest.Handler) rest.Handler {
	return func(c *rest.Call) (rest.Reply, *nodepb.Fault) {
		reply, f := send(c)
		if f != nil {
			c.Tracer.RefusedFrame(c.Caller.User, c.Caller.Device, c.Send, f)
		}
		return reply, f
	}
}

// encodeMailbox is EncodePage for the caller's mailbox, whose messages count as written to its device.
func encodeMailbox(c *rest.Call, after uint64, answer *nodepb.Answer) (Listing, *nodepb.Fault) {
	page, f := EncodePage(c, after, answer)
	if f == nil {
		c.Tracer.Written(c.Caller.User, c.Caller.Device, answer.GetPage().GetEntries()...)
	}
	return page, f
}
