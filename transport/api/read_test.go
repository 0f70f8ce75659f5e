package api

import (
	"net/http"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A group's page can be ahead of the reader's shard. Only an order that the group has is worth waiting for.
func TestReadWaitsForTheGroupsEntry(t *testing.T) {
	for _, c := range []struct {
		group         *nodepb.GroupView
		status, reads int
	}{
		{&nodepb.GroupView{Order: 5}, http.StatusNoContent, 3},
		{&nodepb.GroupView{Order: 4}, http.StatusBadRequest, 1},
		{&nodepb.GroupView{Order: 5, Channel: true}, http.StatusBadRequest, 1},
	} {
		w := newWorld(t, nil)
		reads := 0
		w.script = func(q *nodepb.Ask) (a *nodepb.Answer, _ error) {
			if q.GetGroup() != nil {
				a = &nodepb.Answer{Body: &nodepb.Answer_Group{Group: c.group}}
			} else if q.GetRead() != nil {
				if reads++; reads < 3 {
					a = refused(fault.InvalidArgument, "", "order: it is beyond the last")
				}
			}
			return a, nil
		}
		got := w.do("POST", "/v1/messages/read", `{"conversation":{"group":"g_1"},"order":"5"}`)
		if got.Code != c.status || reads != c.reads {
			t.Errorf("%v: got %d after %d reads, want %d after %d", c.group, got.Code, reads, c.status, c.reads)
		}
	}
}
