package groups

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// addMembers: POST /v1/groups/{group}/members. A member who is named stays as it is, so a repeated call is safe.
func addMembers(g *groupCall) (rest.Reply, *nodepb.Fault) {
	users, f := readUsers(g)
	if f != nil {
		return rest.Reply{}, f
	}
	g.NoteUsers(users)
	add, weight := addTogether, len(users)/rest.AsksPerToken
	if g.Level() < feature.AddMembers {
		add, weight = addEach, len(users)
	}
	if f := g.Charge(weight); f != nil {
		return rest.Reply{}, f
	}
	view, f := readGroup(g)
	if f != nil {
		return rest.Reply{}, f
	}
	if view.Role == storepb.GroupMember_MEMBER.String() && view.WhoMayAdd == storepb.GroupSettings_ADMINS.String() {
		return rest.Reply{}, fault.New(fault.PermissionDenied, "", "group: only admins may add members")
	}

	refused, f := add(g, users)
	if f != nil {
		return rest.Reply{}, f
	}
	slices.SortFunc(refused, func(a, b notAdded) int { return slices.Index(users, a.User) - slices.Index(users, b.User) })
	return rest.Object(http.StatusOK, map[string]any{"notAdded": append([]notAdded{}, refused...)})
}

// addTogether adds users with one event. As in admit, the group is asked before the users' actors.
func addTogether(g *groupCall, users []string) ([]notAdded, *nodepb.Fault) {
	named := make([]*storepb.GroupMember, len(users))
	for i, user := range users {
		named[i] = &storepb.GroupMember{User: user}
	}
	allowed, refused, f := askToAdd(g, named)
	if f != nil {
		return nil, f
	}

	reserved, unwilling, f := reserveAll(g, allowed)
	if f != nil {
		return nil, f
	}
	_, leftOver, f := askToAdd(g, reserved)
	return slices.Concat(refused, unwilling, leftOver), f
}

// askToAdd returns the users whose accounts the group needs, and the users whom the group refuses.
func askToAdd(g *groupCall, members []*storepb.GroupMember) (allowed []string, refused []notAdded, _ *nodepb.Fault) {
	if len(members) == 0 {
		return nil, nil, nil
	}
	answer, f := askGroup(g, rest.Writes, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_AddMembers{AddMembers: &nodepb.AddMembers{Members: members}}})
	if f != nil {
		return nil, nil, f
	}
	if answer.GetAdmissions() == nil {
		return nil, nil, g.Unexpected(rest.Writes)
	}

	for _, r := range answer.GetAdmissions().GetRefusals() {
		if !refusesUser(r.GetFault()) {
			return nil, nil, r.GetFault()
		}
		refused = append(refused, notAdded{User: r.GetUser(), Code: r.GetFault().GetCode(), Reason: r.GetFault().GetReason()})
	}
	return answer.GetAdmissions().GetNeedsAccount(), refused, nil
}

// addEach adds each user with an event of its own, which a node of the last release can do.
func addEach(g *groupCall, users []string) ([]notAdded, *nodepb.Fault) {
	refused := make([]notAdded, len(users))
	f := g.InParallel(len(users), func(i int) *nodepb.Fault {
		own := *g // askGroup writes to a backend's call
		_, f := admit(&own, users[i], func(account uint64) *nodepb.GroupRequest {
			return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: users[i], Account: account}}}
		})
		if refusesUser(f) {
			refused[i] = notAdded{User: users[i], Code: f.GetCode(), Reason: f.GetReason()}
			return nil
		}
		return f
	})
	return slices.DeleteFunc(refused, func(n notAdded) bool { return n.User == "" }), f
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
