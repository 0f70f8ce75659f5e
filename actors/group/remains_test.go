package group

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// One step empties a bounded part of the log. The row still says whether later members could read a message.
func TestDeletionProceedsInBoundedSteps(t *testing.T) {
	h := newChannelHost(t)
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{PastVisible: new(true)}}})
	for order := range uint64(grouplog.TrimBatch) {
		h.ctx.Now++ // the channel's rate
		h.step(&nodepb.Send{Origin: &nodepb.Origin{User: "alice", Device: 1}, Account: 1, Id: idOf(order)})
	}
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}})
	h.step(actor.Tick{})
	if row := h.core.(*group).row; row.GetRemains().GetEmptied() != grouplog.TrimBatch || !row.GetSettings().GetPastVisible() {
		t.Errorf("after one step the row is %v", row)
	}
}

// Without the notice, a repeated removal would tell the former members again.
func TestDeletionKeepsTheNoticeOfARemoval(t *testing.T) {
	notice := dedup.Notice(&nodepb.RemoveMessage{Id: idOf(2), By: "*"}, testChannel, 3, 0)
	if o := (&core.Output{ID: testChannel}); !reduce(o, &storepb.Entry{Seq: 3, Body: &storepb.Entry_Post{Post: notice}}) || len(o.Mutations) > 0 {
		t.Error("the notice is deleted or changed")
	}
}
