package media

import (
	"context"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// review asks about each message that holds an id, and drops the holds of those that are gone.
// A message never comes back, so an answer stays true however late it is applied. After a fault,
// the next sweep begins again.
func (r records) review(ctx context.Context, due *nodepb.MediaView) {
	list, kept := &nodepb.FileRequest_ListMessages{}, false
	for {
		page, f := r.file(ctx, &nodepb.FileRequest{Id: due.GetId(), Body: &nodepb.FileRequest_ListMessages_{ListMessages: list}})
		if f != nil || page.GetRow().GetReview() != due.GetRow().GetReview() { // another node was faster
			return
		}
		drop := &nodepb.FileRequest_DropMessages{Reviewed: len(page.GetMessages()) < limits.MessageHoldsPage}
		for _, m := range page.GetMessages() {
			question := &storepb.MediaStep{Id: due.GetId(), Body: &storepb.MediaStep_Hold{Hold: m.GetHold()}}
			_, f := r.ask(ctx, &nodepb.Ask{User: m.GetHold().GetHolder(), Body: &nodepb.Ask_HoldsMedia{HoldsMedia: question}})
			switch {
			case f.GetCode() == string(fault.NotFound):
				drop.Numbers = append(drop.Numbers, m.GetNumber())
			case f != nil:
				return
			case !kept:
				kept, drop.First = true, m.GetNumber()
			}
			list = &nodepb.FileRequest_ListMessages{From: m.GetNumber() + 1}
		}
		if drop.GetReviewed() && !kept {
			drop.First = max(list.GetFrom(), page.GetRow().GetNextMessage())
		}
		if _, f := r.file(ctx, &nodepb.FileRequest{Id: due.GetId(), Body: &nodepb.FileRequest_DropMessages_{DropMessages: drop}}); f != nil || drop.GetReviewed() {
			return
		}
	}
}
