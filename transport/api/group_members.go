package api

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// listMembers: GET /v1/groups/{group}/members.
func listMembers(g *groupCall) (reply, *nodepb.Fault) {
	list := &nodepb.ListMembers{Limit: limits.MembersPage}
	if f := readQuery(g.r.URL, parameters{
		"after": idParameter(&list.After, ident.CheckUser),
		"limit": limitParameter(&list.Limit, limits.MembersPage),
	}); f != nil {
		return reply{}, f
	}
	page, f := readMembers(g, list)
	if f != nil {
		return reply{}, f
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
	return object(http.StatusOK, struct {
		Members []member `json:"members"`
		Next    string   `json:"next"`
		End     bool     `json:"end"`
	}{members, next, page.GetEnd()})
}

func readMembers(g *groupCall, list *nodepb.ListMembers) (*nodepb.GroupMembers, *nodepb.Fault) {
	answer, f := askGroup(g, reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListMembers{ListMembers: list}})
	if f != nil {
		return nil, f
	}
	if answer.GetGroupMembers() == nil {
		return nil, g.unexpected(reads)
	}
	return answer.GetGroupMembers(), nil
}

// setMember: PUT /v1/groups/{group}/members/{user}.
func setMember(g *groupCall) (reply, *nodepb.Fault) {
	user, f := g.pathUser("user")
	if f != nil {
		return reply{}, f
	}
	var name *string
	if f := g.read(fields{"role": &name}); f != nil {
		return reply{}, f
	}
	role, f := enum[storepb.GroupMember_Role]("role", name)
	if f != nil {
		return reply{}, f
	}
	if g.byBackend() && role != nil && *role == storepb.GroupMember_OWNER {
		if f := actAsOwner(g); f != nil {
			return reply{}, f
		}
	}
	return admit(g, user, func(account uint64) *nodepb.GroupRequest {
		return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: user, Role: role, Account: account}}}
	})
}

// admit sends a request that may add a user, at first with the account 0. The user's actor
// is asked only after the group has allowed the addition, so that an outsider cannot fill
// the user's list of groups with reservations.
func admit(g *groupCall, user string, request func(account uint64) *nodepb.GroupRequest) (reply, *nodepb.Fault) {
	answer, f := askGroup(g, writes, request(0))
	if f != nil {
		return reply{}, f
	}
	if answer.GetNeedsAccount() == nil {
		return g.noContent(answer)
	}
	account, f := reserve(g, user)
	if f != nil {
		return reply{}, f
	}
	return confirmGroup(g, request(account))
}

// reserve asks a user's actor whether the caller may add the user, and returns its account.
// An unused reservation expires, so a lost answer counts as no change.
func reserve(g *groupCall, user string) (uint64, *nodepb.Fault) {
	reserved, f := askFor(g.call, reads, &nodepb.Ask{
		User: user, Asker: g.caller.user, Device: g.caller.device,
		Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: g.group}},
	}, (*nodepb.Answer).GetReserved)
	return reserved.GetAccount(), f
}

// removeMember: DELETE /v1/groups/{group}/members/{user}.
func removeMember(g *groupCall) (reply, *nodepb.Fault) {
	user, f := g.pathUser("user")
	if f != nil {
		return reply{}, f
	}
	return confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: user}}})
}
