package media

import (
	"context"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// TakeDown removes a valid id, every other id of the same bytes, and the file. It needs feature
// level Recovery.
func (s *Service) TakeDown(ctx context.Context, id string) *nodepb.Fault {
	name, f := s.records.nameOf(ctx, id)
	if f != nil {
		return f
	}
	for {
		left, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_TakeDown_{TakeDown: &nodepb.FileRequest_TakeDown{}}})
		if unlessGone(f) != nil {
			return f
		}
		if left.GetRow() == nil {
			break
		}
	}
	if file, err := s.records.describe(ctx, name); err == nil && file == nil { // otherwise a sweep decides
		s.replicas.forget(name)
	}
	return nil
}

// nameOf returns the name of an id's file, also if the id is pending or has ended.
func (r records) nameOf(ctx context.Context, id string) (string, *nodepb.Fault) {
	view, f := r.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Describe_{Describe: &nodepb.FileRequest_Describe{}}})
	if f == nil && view.GetRow() == nil {
		f = fault.New(fault.NotFound, "", "id: there is no such media; it may have expired or been deleted")
	}
	return view.GetFile().GetName(), f
}

// BanAndDeleteUploads prepares the deletion of an account. The ban stops further uploads, and the
// account stays, so that the call can be repeated after a fault. It needs feature level Recovery.
func (s *Service) BanAndDeleteUploads(ctx context.Context, user string) *nodepb.Fault {
	var account uint64
	for _, m := range []*nodepb.ManageUser{{Body: &nodepb.ManageUser_Banned{Banned: true}}, {Body: &nodepb.ManageUser_Inspect{Inspect: true}}} {
		answer, f := s.records.ask(ctx, &nodepb.Ask{User: user, Body: &nodepb.Ask_ManageUser{ManageUser: m}})
		if f != nil {
			return f
		}
		account = answer.GetUserDetails().GetSummary().GetCreated()
	}
	for after := ""; ; {
		find := &nodepb.UploadsRequest_Find{All: true, After: after, Limit: limits.MediaPage}
		page, f := s.records.uploads(ctx, user, &nodepb.UploadsRequest{Account: account, Body: &nodepb.UploadsRequest_Find_{Find: find}})
		ids := page.GetIds()
		if f != nil || len(ids) == 0 {
			return f
		}
		if f := eachID(ids, func(id string) *nodepb.Fault {
			name, f := s.records.nameOf(ctx, id)
			if f != nil {
				return f
			}
			return s.delete(ctx, id, name, user, account)
		}); f != nil {
			return f
		}
		after = ids[len(ids)-1]
	}
}

// checkOwner refuses an upload whose account was banned or deleted while the body arrived. The id
// is listed by then, so BanAndDeleteUploads finds every upload that passes.
func (r records) checkOwner(ctx context.Context, row *storepb.MediaRow) *nodepb.Fault {
	answer, f := r.ask(ctx, &nodepb.Ask{User: row.GetOwner(), Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Inspect{Inspect: true}}}})
	if owner := answer.GetUserDetails().GetSummary(); unlessGone(f) == nil && (owner.GetBanned() || owner.GetCreated() != row.GetAccount()) {
		return fault.New(fault.PermissionDenied, "", "the account was banned or deleted during the upload")
	}
	return f
}
