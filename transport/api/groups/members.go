package groups

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/rules"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// listMembers: GET /v1/groups/{group}/members.
func listMembers(g *groupCall) (rest.Reply, *nodepb.Fault) {
	list := &nodepb.ListMembers{Limit: limits.MembersPage}
	if f := rest.ReadQuery(g.R.URL, rest.Parameters{
		"after": rest.IDParameter(&list.After, ident.CheckUser),
		"limit": rest.LimitParameter(&list.Limit, limits.MembersPage),
	}); f != nil {
		return rest.Reply{}, f
	}
	page, f := readMembers(g, list)
	if f != nil {
		return rest.Reply{}, f
	}
	type member struct {
		User  string `json:"user"`
		Role  string `json:"role"`
		Epoch uint64 `json:"epoch,string,omitempty"`
	}
	members, next := make([]member, len(page.GetMembers())), list.GetAfter()
	for i, m := range page.GetMembers() {
		members[i], next = member{User: m.GetUser(), Role: m.GetRole().String()}, m.GetUser()
		if i < len(page.GetEpochs()) {
			members[i].Epoch = page.GetEpochs()[i]
		}
	}
	return rest.Object(http.StatusOK, struct {
		Members []member `json:"members"`
		Next    string   `json:"next"`
		End     bool     `json:"end"`
	}{members, next, page.GetEnd()})
}

func readMembers(g *groupCall, list *nodepb.ListMembers) (*nodepb.GroupMembers, *nodepb.Fault) {
	answer, f := askGroup(g, rest.Reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListMembers{ListMembers: list}})
	if f != nil {
		return nil, f
	}
	if answer.GetGroupMembers() == nil {
		return nil, g.Unexpected(rest.Reads)
	}
	return answer.GetGroupMembers(), nil
}

// setMember: PUT /v1/groups/{group}/members/{user}.
func setMember(g *groupCall) (rest.Reply, *nodepb.Fault) {
	user, f := g.PathUser("user")
	if f != nil {
		return rest.Reply{}, f
	}
	var name *string
	if f := g.Read(rest.Fields{"role": &name}); f != nil {
		return rest.Reply{}, f
	}
	role, f := rest.Enum[storepb.GroupMember_Role]("role", name)
	if f != nil {
		return rest.Reply{}, f
	}
	if g.ByBackend() && role != nil && *role == storepb.GroupMember_OWNER {
		if f := actAsOwner(g); f != nil {
			return rest.Reply{}, f
		}
	}
	return admit(g, user, func(account uint64) *nodepb.GroupRequest {
		return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: user, Role: role, Account: account}}}
	})
}

// admit sends a request that may add a user, at first with the account 0. The user's actor
// is asked only after the group has allowed the addition, so that an outsider cannot fill
// the user's list of groups with reservations.
func admit(g *groupCall, user string, request func(account uint64) *nodepb.GroupRequest) (rest.Reply, *nodepb.Fault) {
	answer, f := askGroup(g, rest.Writes, request(0))
	if f != nil {
		return rest.Reply{}, f
	}
	if answer.GetNeedsAccount() == nil {
		return g.NoContent(answer)
	}
	account, f := reserve(g, user)
	if f != nil {
		return rest.Reply{}, f
	}
	return confirmGroup(g, request(account))
}

// reserve asks a user's actor whether the caller may add the user, and returns its account.
// An unused reservation expires, so a lost answer counts as no change.
func reserve(g *groupCall, user string) (uint64, *nodepb.Fault) {
	if f := g.Check(rules.Write, user); f != nil {
		return 0, f
	}
	reserved, f := rest.AskFor(g.Call, rest.Reads, &nodepb.Ask{
		User: user, Asker: g.Caller.User, Device: g.Caller.Device,
		Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: g.group}},
	}, (*nodepb.Answer).GetReserved)
	return reserved.GetAccount(), f
}

// removeMember: DELETE /v1/groups/{group}/members/{user}.
func removeMember(g *groupCall) (rest.Reply, *nodepb.Fault) {
	user, f := g.PathUser("user")
	if f != nil {
		return rest.Reply{}, f
	}
	ban, f := rest.Flag(g.R.URL, "ban")
	if f != nil {
		return rest.Reply{}, f
	}
	if ban {
		return banUser(g, user)
	}
	return g.RemoveMeant(user, func(user string) (rest.Reply, *nodepb.Fault) {
		return confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: user}}})
	})
}
