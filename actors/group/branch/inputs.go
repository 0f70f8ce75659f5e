package branch

import (
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Push is the input that gives a member consecutive, durable entries of a group's log.
// All members of the shard share them, so none may change them.
type Push struct {
	Group   string
	Entries []*storepb.Entry
}

// Traits implements actor.Input. A Push is essential because no later one may follow.
func (Push) Traits() nodepb.Traits {
	return nodepb.Traits{Essential: true, OvertakesAck: true, ChangesAttachments: true}
}

// Offer is a Push whose entries are not in the branch's rows yet. A member takes it only if it
// continues the mailbox. The Push follows in any case.
type Offer struct{ Push }

// Tentative implements actor.Tentative.
func (Offer) Tentative() {}

// Typing is the input that tells a member of another's typing.
type Typing struct {
	Group  string
	Typing *storepb.GroupTyping
}

// Traits implements actor.Input.
func (Typing) Traits() nodepb.Traits { return nodepb.Traits{Brief: true, OvertakesAck: true} }

// Progress is the input that gives a branch a member's durable watermark.
type Progress struct {
	User      string
	Watermark Watermark
}

// Watermark has the fields of a storepb.Watermark that a branch needs, which are a quarter of its size.
type Watermark struct {
	Delivered, Read, Done uint64
	Undelivered           []*storepb.Range
	Wake                  bool
}

// WatermarkOf returns those fields of a row.
func WatermarkOf(w *storepb.Watermark) Watermark {
	return Watermark{Delivered: w.GetDelivered(), Read: w.GetRead(), Done: w.GetDone(), Undelivered: w.GetUndelivered(), Wake: w.GetWake()}
}

// Traits implements actor.Input.
func (Progress) Traits() nodepb.Traits { return nodepb.Traits{Essential: true} }
