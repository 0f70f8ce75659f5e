package media

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func storedWithHistory(t *testing.T) *stored {
	s := newStored(t, "f:key")
	s.history.For = actor.Forever
	s.file("", "a", reserve("name"))
	s.file("", "a", confirm())
	return s
}

func (s *stored) holdFor(id string, sent uint64) {
	hold := &storepb.MediaStep{Id: id, Body: &storepb.MediaStep_Hold{Hold: &storepb.MessageHold{Holder: "bob", Position: 1, Sent: sent}}}
	s.step(actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_Media{Media: hold}}})
}

func drop(first uint64, numbers ...uint64) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_DropMessages_{DropMessages: &nodepb.FileRequest_DropMessages{First: first, Numbers: numbers, Reviewed: true}}}
}

func discard(ended uint64) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Discard_{Discard: &nodepb.FileRequest_Discard{Ended: ended}}}
}

func (s *stored) expectEmpty() {
	s.t.Helper()
	if len(s.rows) != 0 {
		s.t.Errorf("%d rows are left", len(s.rows))
	}
}

// A forward that arrives during a review keeps the file, and so does a message after a picture has gone.
func TestMessagesHoldAnID(t *testing.T) {
	s := storedWithHistory(t)
	s.file("", "a", renew("carol"))
	s.holdFor("a", s.now)
	s.holdFor("unknown", s.now)
	s.after(5 * ttl)
	s.file("", "a", release("carol"))
	s.holdFor("a", s.now)
	for range 2 { // by two nodes
		s.file("", "a", drop(1, 0))
	}
	s.after(5 * ttl)
	s.file("", "a", drop(2, 1))
	s.after(0)
	s.file("not_found", "a", get())
	s.file("", "a", discard(s.now))
	s.expectEmpty()
}

// An outage can keep a hold in its outbox until long after the id has expired.
func TestLateHold(t *testing.T) {
	s := storedWithHistory(t)
	sent := s.now
	s.after(50 * ttl)
	ended := s.now
	s.after(50 * ttl)
	s.holdFor("a", s.now)
	s.file("not_found", "a", get())
	s.holdFor("a", sent)
	s.file("not_found", "a", discard(ended))
	s.after(5 * ttl)
	s.file("", "a", get())
}

// A popular id ends at once and for good, though its holds take several steps to delete.
func TestDeletingAnIDWithManyMessages(t *testing.T) {
	s := storedWithHistory(t)
	for range limits.MessageHoldsPage + 1 {
		s.holdFor("a", s.now)
	}
	for from, want := range map[uint64]int{0: limits.MessageHoldsPage, limits.MessageHoldsPage: 1} {
		page := s.file("", "a", &nodepb.FileRequest{Body: &nodepb.FileRequest_ListMessages_{ListMessages: &nodepb.FileRequest_ListMessages{From: from}}})
		if len(page.GetMessages()) != want {
			t.Errorf("%d holds from %d, want %d", len(page.GetMessages()), from, want)
		}
	}
	s.file("", "a", &nodepb.FileRequest{Body: &nodepb.FileRequest_Delete_{Delete: &nodepb.FileRequest_Delete{Owner: "alice", Account: 7}}})
	s.holdFor("a", s.now-1000)
	s.file("not_found", "a", get())
	s.after(time.Second)
	s.expectEmpty()
}

// An export finds an id for as long as it exists, and only for the account that uploaded it.
func TestOwnedIDs(t *testing.T) {
	s, owner := storedWithHistory(t), newStored(t, "m:alice")
	owner.step(actor.Relayed{Step: s.relayed[0]})
	owner.after(5 * ttl)
	for account, want := range map[uint64][]string{7: {"a"}, 8: nil} {
		find := &nodepb.UploadsRequest_Find_{Find: &nodepb.UploadsRequest_Find{All: true, Limit: 1}}
		got := owner.ask("", &nodepb.Ask{Body: &nodepb.Ask_Uploads{Uploads: &nodepb.UploadsRequest{Account: account, Body: find}}}).GetUploads()
		if !slices.Equal(got.GetIds(), want) || !got.GetEnd() {
			t.Errorf("account %d has %v, want %v", account, got, want)
		}
	}
	s.after(ttl)
	s.file("", "a", discard(s.now))
	owner.step(actor.Relayed{Step: s.relayed[1]})
	owner.expectEmpty()
}

// A takedown removes ended, pending and held ids in several steps, and the named id lasts until the end.
func TestTakeDown(t *testing.T) {
	s := storedWithHistory(t)
	s.after(ttl)
	s.file("", "pending", reserve("name"))
	for i := range limits.TakeDownRows/limits.MessageHoldsPage + 1 {
		id := strconv.Itoa(i)
		s.file("", id, reserve("name"))
		row := s.file("", id, confirm()).GetRow()
		row.NextMessage = limits.MessageHoldsPage + 1
		s.rows[string(idRow)+id], _ = proto.Marshal(row)
	}
	takeDown := &nodepb.FileRequest{Body: &nodepb.FileRequest_TakeDown_{TakeDown: &nodepb.FileRequest_TakeDown{}}}
	s.file("not_found", "unknown", takeDown)
	for range 3 {
		s.file("", "a", takeDown)
	}
	s.expectEmpty()
}
