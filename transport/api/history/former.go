package history

import (
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// listFormer: GET /v1/conversations/{conversation}/messages/{message}/former-members. A client sends
// them its encrypted deletion. They were all members at one time, so the group's size bounds the list.
func listFormer(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	r, group, f := newRemoval(c)
	if f == nil && !frames.IsGroup(group) {
		f = rest.Invalid("conversation", "must be a group")
	}
	if f != nil {
		return rest.Reply{}, f
	}
	found, f := r.search(group)
	if f != nil {
		return rest.Reply{}, f
	}
	former := slices.DeleteFunc(formerMembers(found), (*storepb.FormerMember).GetJoinedLater)
	users := make([]string, len(former))
	c.Owe(len(former) / rest.AsksPerToken)
	f = c.InParallel(len(former), func(i int) (f *nodepb.Fault) {
		users[i], f = nameIfOwned(c, former[i].GetMember())
		return f
	})
	if f != nil {
		return rest.Reply{}, f
	}
	slices.Sort(users)
	return rest.Object(http.StatusOK, map[string][]string{"users": slices.DeleteFunc(users, func(user string) bool { return user == "" })})
}

// nameIfOwned returns "" for a deleted account, because the next owner of its name must hear nothing of the group.
func nameIfOwned(c *rest.Call, m *storepb.GroupMember) (string, *nodepb.Fault) {
	q := &nodepb.Ask{User: m.GetUser(), Asker: m.GetUser(), Server: true, Body: &nodepb.Ask_ListGroups{ListGroups: &nodepb.ListGroups{}}}
	switch answer, err := c.Backend.Ask(c.Context(), q); {
	case err != nil || rest.HasCode(answer.GetFault(), fault.Unavailable, fault.RateLimited, fault.Internal):
		return "", fault.New(fault.Unavailable, "", "the shard of a former member does not answer; try again")
	case answer.GetGroupIds().GetAccount() != m.GetAccount():
		return "", nil
	}
	return m.GetUser(), nil
}
