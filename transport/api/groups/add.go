package groups

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// addMembers: POST /v1/groups/{group}/members. Each user is added as by setMember, so a repeated call is safe.
func addMembers(g *groupCall) (rest.Reply, *nodepb.Fault) {
	users, f := readUsers(g)
	if f != nil {
		return rest.Reply{}, f
	}
	g.NoteUsers(users)
	if f := g.Charge(len(users)); f != nil {
		return rest.Reply{}, f
	}
	view, f := readGroup(g)
	if f != nil {
		return rest.Reply{}, f
	}
	if view.Role == storepb.GroupMember_MEMBER.String() && view.WhoMayAdd == storepb.GroupSettings_ADMINS.String() {
		return rest.Reply{}, fault.New(fault.PermissionDenied, "", "group: only admins may add members")
	}
	refused := make([]notAdded, len(users))
	if f := g.InParallel(len(users), func(i int) *nodepb.Fault {
		own := *g // askGroup writes to a backend's call
		_, f := admit(&own, users[i], func(account uint64) *nodepb.GroupRequest {
			return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: users[i], Account: account}}}
		})
		if refusesUser(f) {
			refused[i] = notAdded{User: users[i], Code: f.GetCode(), Reason: f.GetReason()}
			return nil
		}
		return f
	}); f != nil {
		return rest.Reply{}, f
	}
	return rest.Object(http.StatusOK, map[string]any{"notAdded": slices.DeleteFunc(refused, func(n notAdded) bool { return n.User == "" })})
}

// readUsers returns the distinct users in the body.
func readUsers(g *groupCall) (distinct []string, f *nodepb.Fault) {
	var users []string
	if f := g.Read(rest.Fields{"users": &users}); f != nil {
		return nil, f
	}
	if len(users) > limits.MembersAdded {
		return nil, rest.Invalid("users", fmt.Sprintf("must have at most %d ids", limits.MembersAdded))
	}
	for i, user := range users {
		if err := ident.CheckUser(user); err != nil {
			return nil, rest.Invalid(fmt.Sprintf("users[%d]", i), err.Error())
		}
		if !slices.Contains(distinct, user) {
			distinct = append(distinct, user)
		}
	}
	return distinct, nil
}

// refusesUser reports whether a fault keeps one user out, and does not fail a call that adds several.
func refusesUser(f *nodepb.Fault) bool {
	return rest.HasCode(f, fault.NotFound, fault.PermissionDenied) ||
		slices.Contains([]string{fault.ReasonGroupLimit, fault.ReasonMemberLimit, fault.ReasonStrangers}, f.GetReason())
}
