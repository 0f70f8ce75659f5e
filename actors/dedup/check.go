package dedup

import (
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Past is what a user or a group knows about the earlier messages under a sender's name.
// Its functions may read rows, so Check calls them only when it needs the answer.
type Past struct {
	// Removed reports whether the sender's message with this id was removed for everyone.
	Removed func(id []byte) bool
	// ChangesFormerOwners reports whether the send edits or deletes a message of a former owner
	// of the sender's name.
	ChangesFormerOwners func() bool
}

// Check returns the refusal that users and groups both give to a send that is no duplicate, or nil.
// edits is Edits(m), which parses the payload.
//
// Only "out of order" can be retried. The other refusals are final, so Check passes the send, and
// its successors are in order.
func (d *Device) Check(m *nodepb.Send, edits bool, past Past) *nodepb.Fault {
	var final *nodepb.Fault
	switch {
	case !d.InOrder(m):
		return fault.New(fault.FailedPrecondition, fault.ReasonOutOfOrder,
			"id: an earlier send to this conversation was not accepted; resend, starting with that message")
	case edits && past.Removed(m.GetReplyTo()):
		final = fault.TargetRemoved() // the edit would bring the content back
	case past.ChangesFormerOwners():
		final = fault.FormerOwnersMessage() // devices know an author only by name, and would apply it
	case d.MayHaveForgotten(m) && past.Removed(m.GetId()):
		final = fault.MessageRemoved() // a late resend would bring the message back
	default:
		return nil
	}
	d.MarkDecided(m)
	return final
}

// Duplicate returns the answer to a send that repeats the one with this result.
func (r Result) Duplicate(m *nodepb.Send) *nodepb.Sent {
	return &nodepb.Sent{Tag: m.GetTag(), Order: r.Order, Time: r.Time, Duplicate: true}
}
