package history

import (
	"context"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// Files has the records of uploads. Package cluster/media implements it.
type Files interface {
	Get(ctx context.Context, id string) (*nodepb.MediaView, *nodepb.Fault)
	Delete(ctx context.Context, id, owner string, account uint64) *nodepb.Fault
}

// deleteFiles deletes the author's uploads in the copies of a message, if the call asks for that.
// It precedes the removal, after which a repeated call might no longer find them.
func (r removal) deleteFiles(author string, copies ...*nodepb.FoundMessage) *nodepb.Fault {
	if r.files == nil {
		return nil
	}
	var ids []string
	var exists, known bool
	for _, found := range copies {
		files := found.FilesBy(author)
		ids = append(ids, files.GetIds()...)
		exists = exists || found.GetOrder() != 0
		known = known || files != nil || found.IsControl()
	}
	if exists && !known {
		return filesUnknown()
	}

	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		if f := r.deleteUpload(author, id); f != nil && !rest.HasCode(f, fault.NotFound) {
			return f
		}
		r.ResetDeadline(limits.AnswerTimeout)
	}
	return nil
}

// deleteUpload leaves a file that the author has only forwarded.
func (r removal) deleteUpload(author, id string) *nodepb.Fault {
	view, f := r.files.Get(r.Context(), id)
	upload := view.GetRow()
	byFormerOwner := r.by == author && upload.GetAccount() != r.account
	if f != nil || upload.GetOwner() != author || byFormerOwner {
		return f
	}
	return r.files.Delete(r.Context(), id, author, upload.GetAccount())
}

func filesUnknown() *nodepb.Fault {
	return fault.New(fault.FailedPrecondition, "",
		"media: the server no longer stores the message, so it does not know its files; delete the files by their ids, and remove the message without media")
}
