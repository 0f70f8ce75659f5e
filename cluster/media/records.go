package media

import (
	"context"
	"errors"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// records sends requests to the actors that keep the records of media.
type records struct {
	send func(context.Context, *nodepb.Ask) (*nodepb.Answer, error)
}

func (r records) ask(ctx context.Context, ask *nodepb.Ask) (*nodepb.Answer, *nodepb.Fault) {
	ctx, cancel := context.WithTimeout(ctx, limits.AnswerTimeout)
	defer cancel()
	answer, err := r.send(ctx, ask)
	if err != nil {
		return nil, fault.New(fault.Unavailable, "", "the request timed out; the call is safe to repeat")
	}
	return answer, answer.GetFault()
}

func (r records) file(ctx context.Context, q *nodepb.FileRequest) (*nodepb.MediaView, *nodepb.Fault) {
	answer, f := r.ask(ctx, &nodepb.Ask{User: ident.ActorOfMedia(q.GetId()), Body: &nodepb.Ask_File{File: q}})
	return answer.GetMedia(), f
}

func (r records) uploads(ctx context.Context, owner string, q *nodepb.UploadsRequest) (*nodepb.UploadsView, *nodepb.Fault) {
	answer, f := r.ask(ctx, &nodepb.Ask{User: ident.ActorOfUploads(owner), Body: &nodepb.Ask_Uploads{Uploads: q}})
	return answer.GetUploads(), f
}

// extend keeps a renewed id among its owner's uploads. If that fails, only lookups miss the id.
func (r records) extend(ctx context.Context, view *nodepb.MediaView) {
	_, _ = r.uploads(ctx, view.GetRow().GetOwner(), &nodepb.UploadsRequest{
		Account: view.GetRow().GetAccount(), Body: &nodepb.UploadsRequest_Extend_{Extend: &nodepb.UploadsRequest_Extend{Id: view.GetId()}},
	})
}

// describe returns the record of a stored file. If it returns nil and no error, no id refers to
// the name, and none ever will.
func (r records) describe(ctx context.Context, name string) (*storepb.MediaFile, error) {
	q := &nodepb.FileRequest{Body: &nodepb.FileRequest_Describe_{Describe: &nodepb.FileRequest_Describe{}}}
	answer, f := r.ask(ctx, &nodepb.Ask{User: ident.ActorOfFile(name), Body: &nodepb.Ask_File{File: q}})
	switch file := answer.GetMedia().GetFile(); {
	case f != nil:
		return nil, errors.New(f.GetMessage())
	case answer.GetMedia() == nil:
		return nil, errors.New("unexpected response from the file's actor")
	case file.GetName() == name:
		return file, nil
	}
	return nil, nil
}

// release asks the holders of an id whose time has run out whether it is still their picture, or
// in their vault. The id is renewed if one says so or does not answer, and deleted otherwise.
func (r records) release(ctx context.Context, view *nodepb.MediaView) {
	release := &nodepb.FileRequest_Release{}
	for _, holder := range view.GetRow().GetHolders() {
		_, f := r.ask(ctx, &nodepb.Ask{User: holder, Body: &nodepb.Ask_UsesMedia{UsesMedia: &nodepb.UsesMedia{Id: view.GetId()}}})
		if f.GetCode() == string(fault.NotFound) {
			release.Holders = append(release.Holders, holder)
		}
	}
	if view.GetRow().GetVaults() > 0 {
		current, f := r.file(ctx, &nodepb.FileRequest{Id: view.GetId(), Body: &nodepb.FileRequest_ListVaults_{ListVaults: &nodepb.FileRequest_ListVaults{}}})
		if f != nil || current.GetRow().GetExpires() != view.GetRow().GetExpires() { // another node was faster
			return
		}
		release.Vaults, release.Expires = r.formerVaults(ctx, current), current.GetRow().GetExpires()
	}
	// After a fault the next sweep asks again.
	_, _ = r.file(ctx, &nodepb.FileRequest{Id: view.GetId(), Body: &nodepb.FileRequest_Release_{Release: release}})
}

// formerVaults returns the users whose vaults no longer keep an id. No vault keeps the upload of
// a deleted account.
func (r records) formerVaults(ctx context.Context, view *nodepb.MediaView) (users []string) {
	uploader := &nodepb.Ask_HasAccount{HasAccount: &nodepb.HasAccount{Account: view.GetRow().GetAccount()}}
	if _, f := r.ask(ctx, &nodepb.Ask{User: view.GetRow().GetOwner(), Body: uploader}); f.GetCode() == string(fault.NotFound) {
		return view.GetVaults()
	}
	for _, user := range view.GetVaults() {
		_, f := r.ask(ctx, &nodepb.Ask{User: user, Body: &nodepb.Ask_VaultLists{VaultLists: &nodepb.VaultLists{Id: view.GetId()}}})
		if f.GetCode() == string(fault.NotFound) {
			users = append(users, user)
		} else if f != nil {
			break // the id stays in any case, and each further request could wait as long
		}
	}
	return users
}
