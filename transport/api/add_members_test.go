package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Until an upgrade is finalized, the group may be on a node that does not know AddMembers.
func TestMembersAreAddedBelowTheLevel(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Level = func() feature.Level { return feature.AddMembers - 1 } })
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		switch r := q.GetGroup(); {
		case r == nil:
			return nil, nil
		case r.GetGet() != nil:
			return &nodepb.Answer{Body: &nodepb.Answer_Group{Group: &nodepb.GroupView{}}}, nil
		case r.GetSetMember().GetUser() == "carol":
			return done(), nil
		case r.GetSetMember() != nil:
			return refused(fault.PermissionDenied, fault.ReasonBanned, "user: is banned"), nil
		}
		return refused(fault.Internal, "", "the node that holds this group does not support the request"), nil
	}
	out := w.do(http.MethodPost, "/v1/groups/g_club/members", `{"users":["carol","eve"]}`)
	if want := `{"notAdded":[{"user":"eve","code":"permission_denied","reason":"banned"}]}`; strings.TrimSpace(out.Body.String()) != want {
		t.Errorf("got %d %s, want %s", out.Code, out.Body, want)
	}
}
