package media

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func hold(user string, within time.Duration) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Hold_{Hold: &nodepb.FileRequest_Hold{User: user, Within: millis(within)}}}
}

func releaseVaults(asked *nodepb.MediaView, users ...string) *nodepb.FileRequest {
	r := &nodepb.FileRequest_Release{Vaults: users, Expires: asked.GetRow().GetExpires()}
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Release_{Release: r}}
}

// heldFile has one id, which the vaults of Bob and Carol hold.
func heldFile(t *testing.T) (s *stored, id string) {
	id = ident.NewMediaID([]byte("sum"))
	s = newStored(t, ident.ActorOfMedia(id))
	s.file("", id, reserve("name"))
	s.file("not_found", id, hold("bob", 0)) // it is still pending
	s.file("", id, confirm())
	s.file("", id, hold("bob", 0))
	s.file("", id, hold("carol", 0))
	return s, id
}

func (s *stored) expectVaults(id string, want ...string) *nodepb.MediaView {
	s.t.Helper()
	view := s.file("", id, &nodepb.FileRequest{Body: &nodepb.FileRequest_ListVaults_{ListVaults: &nodepb.FileRequest_ListVaults{}}})
	if !slices.Equal(view.GetVaults(), want) || int(view.GetRow().GetVaults()) != len(want) {
		s.t.Fatalf("%v hold the id, counted as %d; want %v", view.GetVaults(), view.GetRow().GetVaults(), want)
	}
	return view
}

// An id goes with its last hold, and a slow sweep cannot drop the hold of a vault that lists the id again.
func TestVaultsHoldAnID(t *testing.T) {
	s, id := heldFile(t)
	s.file("", id, renew(""))
	s.after(2 * ttl)
	asked := s.expectVaults(id, "bob", "carol")
	s.file("", id, hold("bob", 0))
	s.after(2 * ttl)
	s.file("", id, releaseVaults(asked, "bob", "carol"))
	s.after(2 * ttl)
	s.file("", id, releaseVaults(s.expectVaults(id, "bob", "carol"), "carol"))

	// A write that may outlast the time to live is given that long.
	s.file("", id, hold("bob", 3*ttl))
	s.file("", id, renew(""))
	s.after(2 * ttl)
	s.file("", id, releaseVaults(s.expectVaults(id, "bob"), "bob"))
	s.after(2 * ttl)
	s.file("", id, releaseVaults(s.expectVaults(id, "bob"), "bob"))
	if len(s.rows) > 0 {
		t.Errorf("%d rows are left", len(s.rows))
	}
}

// The uploader has the last word, and no row may say afterwards who kept the file.
func TestDeletingAnIDDropsItsHolds(t *testing.T) {
	s, id := heldFile(t)
	s.file("", id, remove("alice", 7))
	if len(s.rows) > 0 {
		t.Errorf("%d rows are left", len(s.rows))
	}
}
