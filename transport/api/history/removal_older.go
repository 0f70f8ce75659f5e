package history

import (
	"math"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// An edit follows its message, and precedes all that the next owner of the author's name sends.

// authorsOrdersInChat returns nil for a message that was not found.
func authorsOrdersInChat(order, formerOrder uint64) *storepb.Range {
	switch {
	case order == 0:
		return nil
	case order <= formerOrder:
		return &storepb.Range{First: order, Last: formerOrder}
	}
	return &storepb.Range{First: order, Last: math.MaxUint64}
}

func authorsOrdersInGroup(found *nodepb.FoundMessage) *storepb.Range {
	var author *storepb.GroupMember // the first event with its name is that of its leaving
	for _, e := range found.GetChanges() {
		for _, m := range e.GetMembers() {
			switch {
			case e.GetOrder() < found.GetOrder() || m.GetUser() != found.GetAuthor():
			case author == nil:
				author = m
			case m.GetAccount() != author.GetAccount():
				return &storepb.Range{First: found.GetOrder(), Last: e.GetOrder()}
			}
		}
	}
	return &storepb.Range{First: found.GetOrder(), Last: math.MaxUint64}
}
