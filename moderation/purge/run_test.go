package purge

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/job"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// cluster has two shards, each with a group that holds one message of the spammer at order 1.
type cluster struct {
	mu          sync.Mutex
	state       *storepb.Purge
	down        uint32 // a shard that does not answer
	quarantined string
	leaving     bool              // a member leaves after the next list
	leaver      map[string]uint64 // by group: the order at which a member has left
	uploads     int               // calls of DeleteUploads
	removed     []string          // each group, with the former members that were told
}

func shardOf(id string) uint32 { return uint32(id[len(id)-1]-'0')%2 + 1 }

func (c *cluster) Ask(_ context.Context, q *nodepb.Ask) (*nodepb.Answer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, id := &nodepb.Answer{}, q.GetUser()
	switch removal := q.GetGroup().GetRemoveMessage(); {
	case q.GetPurge() != nil:
		if p := proto.CloneOf(q.GetPurge().GetProgress()); p != nil {
			p.Removed += c.state.GetRemoved()
			c.state = p
		}
		a.Body = &nodepb.Answer_Purge{Purge: c.state}
	case id == c.quarantined:
		a.Body = &nodepb.Answer_Fault{Fault: fault.Quarantined("actor")}
	case shardOf(id) == c.down:
		return nil, context.DeadlineExceeded
	case q.GetListRecipients() != nil:
		a.Body = &nodepb.Answer_Recipients{Recipients: &nodepb.RecipientList{Recipients: []string{ident.GroupPrefix + id[len(id)-1:]}}}
	case q.GetListSent() != nil:
		list := &nodepb.SentList{Last: 1, Messages: []*nodepb.FoundMessage{{Order: 1}}}
		if order := c.leaver[id]; order != 0 {
			list.Last = order
			list.Changes = []*storepb.GroupEvent{{Order: order, Change: storepb.GroupEvent_REMOVED, Members: []*storepb.GroupMember{{User: "bob"}}}}
		} else if c.leaving {
			c.leaver[id], c.leaving = 2, false
		}
		a.Body = &nodepb.Answer_SentList{SentList: list}
	case removal != nil && removal.GetFound().GetLast() < c.leaver[id]:
		a.Body = &nodepb.Answer_Fault{Fault: fault.New(fault.Unavailable, "", "the group has just changed")}
	case removal != nil:
		for _, former := range removal.GetFound().GetFormer() {
			id += " " + former.GetMember().GetUser()
		}
		c.removed = append(c.removed, id)
	}
	return a, nil
}

// A purge tells a member who leaves while it runs, and continues behind its finished work after a fault.
func TestPurgeContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{state: &storepb.Purge{Run: 1}, down: 2, leaving: true, leaver: map[string]uint64{}}
		w := Worker{Actors: c, Shards: func() uint32 { return 2 }, ShardOf: shardOf}
		w.DeleteUploads = func(context.Context, *storepb.PurgeScope) (int, *nodepb.Fault) {
			c.uploads++
			return 10, nil
		}
		attempt := func() job.Outcome { return w.Handle(t.Context(), job.Job{Job: &storepb.Job{Key: "mallory"}}).Outcome }

		if got := attempt(); got != job.Retry || !c.state.Running() || c.state.GetRemoved() != 11 {
			t.Fatalf("with a shard down: outcome %d, state %v", got, c.state)
		}
		c.down = 0
		for range 2 { // the next leader may repeat a finished job
			if got := attempt(); got != job.Done || !c.state.GetDone() || c.state.GetRemoved() != 12 {
				t.Fatalf("outcome %d, state %v", got, c.state)
			}
		}
		if want := []string{"g_0 bob", "g_1"}; !slices.Equal(c.removed, want) || c.uploads != 1 {
			t.Errorf("removed %q and deleted the uploads %d times, want %q and once", c.removed, c.uploads, want)
		}
	})
}

// A purge goes on behind a quarantined actor, and is done only once it has returned to it.
func TestPurgePassesQuarantine(t *testing.T) {
	for _, id := range []string{"g_0", ident.DirectoryOf(1, shardOf)} {
		c := &cluster{state: &storepb.Purge{Run: 1, Shard: 1}, quarantined: id}
		w := Worker{Actors: c, Shards: func() uint32 { return 2 }, ShardOf: shardOf}
		attempt := func() job.Outcome { return w.Handle(t.Context(), job.Job{Job: &storepb.Job{Key: "mallory"}}).Outcome }

		if got := attempt(); got != job.Retry || !c.state.Running() || !slices.Equal(c.removed, []string{"g_1"}) {
			t.Fatalf("with %s quarantined: outcome %d, state %v, removed %q", id, got, c.state, c.removed)
		}
		c.quarantined = ""
		if got := attempt(); got != job.Done || !slices.Contains(c.removed, "g_0") {
			t.Errorf("after %s has recovered: outcome %d, removed %q", id, got, c.removed)
		}
	}
}
