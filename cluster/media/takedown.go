package media

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/takedown"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// TakeDown removes a valid id, every other id of the same bytes, and the file. It returns
// the id's owner if it has found that out.
func (s *Service) TakeDown(ctx context.Context, id string) (owner string, _ *nodepb.Fault) {
	view, f := s.records.anyID(ctx, id)
	if f != nil {
		return "", f
	}
	owner, name := view.GetRow().GetOwner(), view.GetFile().GetName()
	// A backup may also hold the bytes as an earlier file, which was deleted before this upload.
	marks := takedown.Marks{takedown.File(name): takedown.Always, takedown.Bytes(s.cfg.View().Lineage(), id): view.GetRow().GetCreated()}
	if f := s.records.remember(ctx, marks); f != nil {
		return owner, f
	}
	for {
		left, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_TakeDown_{TakeDown: &nodepb.FileRequest_TakeDown{}}})
		if unlessGone(f) != nil {
			return owner, f
		}
		if left.GetRow() == nil {
			break
		}
	}
	if file, err := s.records.describe(ctx, name); err == nil && file == nil { // otherwise a sweep decides
		s.replicas.forget(name)
	}
	s.storeLists(ctx)
	return owner, nil
}

// storeLists waits until the data nodes have written the list of takedowns. It follows the removal, and
// cannot fail it. A node that misses the call, or cannot write, keeps trying by itself.
func (s *Service) storeLists(ctx context.Context) {
	peers := s.replicas.peers
	var nodes []string
	for _, m := range s.cfg.View().Members {
		if m.Has(control.RoleData) {
			nodes = append(nodes, m.Node)
		}
	}
	if reachable := slices.DeleteFunc(slices.Clone(nodes), peers.failedLately); len(reachable) > 0 {
		nodes = reachable // or a node that is down would delay every takedown
	}
	ctx, cancel := context.WithTimeout(ctx, limits.TakedownListWait+time.Second)
	defer cancel()
	var calls sync.WaitGroup
	for _, node := range nodes {
		calls.Go(func() {
			if node != s.cfg.Node {
				if body, err := peers.call(ctx, node, http.MethodPost, "/takedowns", nil, 0); err == nil {
					_ = body.Close() // it is empty
				}
			} else if s.cfg.StoreTakedowns != nil {
				s.cfg.StoreTakedowns(ctx)
			}
		})
	}
	calls.Wait()
}

// anyID returns an id's records, also if the id is pending or has ended.
func (r records) anyID(ctx context.Context, id string) (*nodepb.MediaView, *nodepb.Fault) {
	view, f := r.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Describe_{Describe: &nodepb.FileRequest_Describe{}}})
	if f == nil && view.GetRow() == nil {
		f = fault.New(fault.NotFound, "", "id: there is no such media; it may have expired or been deleted")
	}
	return view, f
}

// BanAndDeleteUploads prepares the deletion of an account. The ban stops further uploads, and the
// account stays, so that the call can be repeated after a fault.
func (s *Service) BanAndDeleteUploads(ctx context.Context, user string) *nodepb.Fault {
	var account uint64
	for _, m := range []*nodepb.ManageUser{{Body: &nodepb.ManageUser_Banned{Banned: true}}, {Body: &nodepb.ManageUser_Inspect{Inspect: true}}} {
		answer, f := s.records.ask(ctx, &nodepb.Ask{User: user, Body: &nodepb.Ask_ManageUser{ManageUser: m}})
		if f != nil {
			return f
		}
		account = answer.GetUserDetails().GetSummary().GetCreated()
	}
	_, f := s.DeleteUploads(ctx, &storepb.PurgeScope{Author: user, Account: account})
	return f
}

// DeleteUploads deletes the ids that an account has made within a scope, and returns their number, also with a
// fault.
func (s *Service) DeleteUploads(ctx context.Context, scope *storepb.PurgeScope) (int, *nodepb.Fault) {
	user, account := scope.GetAuthor(), scope.GetAccount()
	if account == 0 {
		return 0, nil
	}
	// The minute allows for other nodes' clocks. Later uploads mean that the ban was lifted.
	until := cmp.Or(scope.GetUntil(), uint64(time.Now().Add(time.Minute).UnixMilli()))
	if f := s.records.remember(ctx, takedown.Marks{takedown.Account(user, account): until}); f != nil {
		return 0, f
	}

	var deleted atomic.Int64
	deleteID := func(id string) *nodepb.Fault {
		view, f := s.records.anyID(ctx, id)
		if f != nil || !scope.Covers(view.GetRow().GetCreated()) {
			return f
		}
		if f = s.delete(ctx, id, view.GetFile().GetName(), user, account); f == nil {
			deleted.Add(1)
		}
		return f
	}
	var quarantined *nodepb.Fault
	for after := ""; ; {
		find := &nodepb.UploadsRequest_Find{All: true, After: after, Limit: limits.MediaPage}
		page, f := s.records.uploads(ctx, user, &nodepb.UploadsRequest{Account: account, Body: &nodepb.UploadsRequest_Find_{Find: find}})
		ids := page.GetIds()
		if f = cmp.Or(f, eachID(ids, deleteID)); fault.UnlessQuarantined(f) != nil {
			return int(deleted.Load()), f
		}
		quarantined = cmp.Or(quarantined, f)
		if len(ids) == 0 {
			s.storeLists(ctx)
			return int(deleted.Load()), quarantined
		}
		after = ids[len(ids)-1]
	}
}

// remember must precede the removal, after which a repeated call would find nothing to remember.
func (r records) remember(ctx context.Context, marks takedown.Marks) *nodepb.Fault {
	_, f := r.takedowns(ctx, &nodepb.JournalRequest{Entries: marks.Records()})
	return f
}

func (r records) takedowns(ctx context.Context, q *nodepb.JournalRequest) (*nodepb.JournalPage, *nodepb.Fault) {
	answer, f := r.ask(ctx, &nodepb.Ask{User: ident.TakedownJournal, Body: &nodepb.Ask_Journal{Journal: q}})
	return answer.GetJournal(), f
}

// ReadTakedowns adds the records after a number to a list, and returns the number of the last.
func (s *Service) ReadTakedowns(ctx context.Context, list *takedown.List, after uint64) (last uint64, err error) {
	for before, limit := uint64(0), uint32(1); ; limit = limits.JournalPage { // mostly nothing is new
		page, f := s.records.takedowns(ctx, &nodepb.JournalRequest{List: &nodepb.JournalRequest_List{Before: before, Limit: limit}})
		if f != nil {
			return 0, fmt.Errorf("read the takedowns: %s", f.GetMessage())
		}
		list.Era = page.GetEra()
		for _, r := range page.GetRecords() {
			before, last = r.GetNumber(), max(last, r.GetNumber())
			if err := list.Marks.AddRecord(r); err != nil {
				return 0, err
			}
		}
		if !page.GetMore() || before <= after {
			return last, nil
		}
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
