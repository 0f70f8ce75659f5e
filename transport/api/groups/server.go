package groups

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

const ServerPath = rest.ServerPath + "/groups"

// ServerRoutes are the group calls of a backend. Creating, listing and joining name the user
// whom they are for. In the other calls there is no caller, and the group checks no role.
func (a *API) ServerRoutes() rest.Routes {
	const group = ServerPath + "/{group}"
	return rest.WithAPIKey(rest.Routes{
		"POST " + ServerPath:                  a.createGroup,
		"GET " + ServerPath:                   listGroups,
		"GET " + group:                        forGroup(getGroup),
		"PATCH " + group:                      forGroup(a.patchGroup),
		"DELETE " + group:                     forGroup(deleteGroup),
		"POST " + group + "/close":            forGroup(closeGroup),
		"GET " + group + "/members":           forGroup(listMembers),
		"POST " + group + "/members":          forGroup(addMembers),
		"PUT " + group + "/members/{user}":    forGroup(setMember),
		"DELETE " + group + "/members/{user}": forGroup(removeMember),
		"POST " + group + "/invites":          forGroup(createGroupInvite),
		"DELETE " + group + "/invites/{code}": forGroup(revokeGroupInvite),
		"GET " + group + "/invites":           forGroup(listInvites),
		"GET " + group + "/bans":              forGroup(listBans),
		"DELETE " + group + "/bans/{user}":    forGroup(liftBan),
		"POST " + group + "/join":             forGroup(joinGroup),
		"GET " + group + "/messages":          forGroup(groupHistory),
		"GET " + group + "/receipts":          forGroup(groupReceipts),
	})
}

// closeGroup: POST /v1/server/groups/{group}/close.
func closeGroup(g *groupCall) (rest.Reply, *nodepb.Fault) {
	if f := g.Level().Require(feature.ClosedGroups, "closing a group"); f != nil {
		return rest.Reply{}, f
	}
	view, f := viewGroup(g, rest.Writes, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Close{Close: &nodepb.CloseGroup{}}})
	if f != nil {
		return rest.Reply{}, f
	}
	return rest.Object(http.StatusOK, view)
}

// readWithCaller runs read, which fills in the fields. For a backend they have one more, the
// user who becomes the caller.
func readWithCaller(c *rest.Call, field string, into rest.Fields, read func(rest.Fields) *nodepb.Fault) *nodepb.Fault {
	if !c.ByBackend() {
		return read(into)
	}
	var user string
	into[field] = &user
	if f := read(into); f != nil {
		return f
	}
	return c.ActAs(field, user)
}

// actAsOwner makes the group's owner the caller, who alone can hand the group over. A channel's
// actor does not know its owner without reading all members, so the API reads them in pages.
func actAsOwner(g *groupCall) *nodepb.Fault {
	for after, end := "", false; !end; {
		page, f := readMembers(g, &nodepb.ListMembers{After: after, Limit: limits.MembersPage})
		if f != nil {
			return f
		}
		for _, m := range page.GetMembers() {
			if after = m.GetUser(); m.GetRole() == storepb.GroupMember_OWNER {
				g.Caller.User, g.account = m.GetUser(), m.GetAccount()
				return nil
			}
		}
		end = page.GetEnd()
	}
	// No owner was found, because the owner has just changed or the group is closed. The group will refuse the call.
	return nil
}
