package group

import (
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// While a deleted group has its remains, a backend's removal is that of a group which all members have left.
// A group without them may still have branches with entries that wait for a device. So the removal then
// asks every shard. Mailboxes skip their references, as to expired entries.

// removeInDeleted takes a backend's FindMessage, ListSent or RemoveMessage, once no transfer can bring a
// branch the message again.
func removeInDeleted(t *step, ask *nodepb.Ask) (*nodepb.Answer, *nodepb.Fault) {
	switch r := t.row.GetRemains(); {
	case r.GetEmptied() < r.GetLast(), r == nil && len(t.fanout.cursors) > 0:
		return nil, fault.New(fault.Unavailable, "", "conversation: the group is being deleted; try again")
	case r != nil:
		return t.past().request(serverMember(), ask)
	case ask.GetGroup().GetRemoveMessage() != nil:
		return nil, noSuchGroup()
	}
	return &nodepb.Answer{Body: &nodepb.Answer_FoundMessage{FoundMessage: &nodepb.FoundMessage{GroupDeleted: true}}}, nil
}
