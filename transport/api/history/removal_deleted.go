package history

import (
	"math"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// inBranches removes a message that a deleted group does not know. It takes the copies that still wait
// for a webhook or a device, whoever has used the id.
func (r removal) inBranches(group string) *nodepb.Fault {
	defer r.ResetDeadline(limits.AnswerTimeout) // each shard has had a deadline of its own
	m := &nodepb.EraseWaiting{Group: group, Id: r.id}
	if f := r.dropEvents(group, ""); f != nil {
		return f
	}
	found, f := r.Directory.EraseWaiting(r.R.Context(), m)
	r.NoteTarget("user", found.GetAuthor())
	switch {
	case f != nil:
		return f
	case found == nil:
		return fault.New(fault.NotFound, "", "message: its group was deleted and has no record of it; if the deletion was recent, specify the message's author with ?author=")
	case !r.older:
		return nil
	}
	r.olderOrders = &storepb.Range{First: found.GetOrder(), Last: math.MaxUint64}
	m.Author, m.Older = found.GetAuthor(), r.olderOrders
	if _, f := r.Directory.EraseWaiting(r.R.Context(), m); f != nil {
		return f
	}
	return r.dropEvents(group, found.GetAuthor())
}
