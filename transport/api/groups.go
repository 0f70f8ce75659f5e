package api

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// groupsAPI serves the calls for groups and channels.
type groupsAPI struct {
	MaxMembers func() int // the current limit for a new group

	HoldPicture func(c *call, field, picture, holder string) *nodepb.Fault // keeps its media id alive
}

const groupsPath = "/v1/groups"

func (a *groupsAPI) groupRoutes() routes {
	const group = groupsPath + "/{group}"
	return routes{
		"POST " + groupsPath:                  withGroups(changeWeight, a.createGroup),
		"GET " + groupsPath:                   withGroups(1, listGroups),
		"GET " + group:                        inGroup(1, getGroup),
		"PATCH " + group:                      inGroup(changeWeight, a.patchGroup),
		"DELETE " + group:                     inGroup(changeWeight, deleteGroup),
		"GET " + group + "/members":           inGroup(pageWeight, listMembers),
		"PUT " + group + "/members/{user}":    inGroup(changeWeight, setMember),
		"DELETE " + group + "/members/{user}": inGroup(changeWeight, removeMember),
		"POST " + group + "/invites":          inGroup(changeWeight, createGroupInvite),
		"DELETE " + group + "/invites/{code}": inGroup(changeWeight, revokeGroupInvite),
		"POST " + group + "/join":             inGroup(changeWeight, joinGroup),
		"GET " + group + "/messages":          inGroup(pageWeight, groupHistory),
		"GET " + group + "/receipts":          inGroup(pageWeight, groupReceipts),
	}
}

// withGroups authenticates a call, and refuses it until every node knows groups.
func withGroups(weight int, h handler) handler {
	return authenticatedAt(weight, fromLevel(feature.Groups, "a call under "+groupsPath)(h))
}

// inGroup is withGroups for a call whose path names a group.
func inGroup(weight int, h func(*groupCall) (reply, *nodepb.Fault)) handler {
	return withGroups(weight, forGroup(h))
}

// forGroup reads the group from the path.
func forGroup(h func(*groupCall) (reply, *nodepb.Fault)) handler {
	return func(c *call) (reply, *nodepb.Fault) {
		id := c.r.PathValue("group")
		if err := ident.CheckGroup(id); err != nil {
			return reply{}, invalid("group", err.Error())
		}
		return h(&groupCall{call: c, group: id})
	}
}

// groupCall is a call about one group.
type groupCall struct {
	*call
	group   string
	account uint64 // the caller's; 0 until its device has been checked
}

// askGroup sends a request to the group's actor. Before the first one, it checks that the
// caller's device is linked.
func askGroup(g *groupCall, e effect, r *nodepb.GroupRequest) (*nodepb.Answer, *nodepb.Fault) {
	if g.account == 0 {
		devices, f := g.linked()
		if f != nil {
			return nil, f
		}
		g.account = devices.GetAccount()
	}
	r.Account = g.account
	return g.ask(e, &nodepb.Ask{User: g.group, Asker: g.caller.user, Device: g.caller.device, Body: &nodepb.Ask_Group{Group: r}})
}

// confirmGroup sends a request whose answer is Done.
func confirmGroup(g *groupCall, r *nodepb.GroupRequest) (reply, *nodepb.Fault) {
	answer, f := askGroup(g, writes, r)
	if f != nil {
		return reply{}, f
	}
	return g.noContent(answer)
}

// groupView is a group as a member sees it.
type groupView struct {
	Group       string `json:"group"`
	Name        string `json:"name"`
	Description string `json:"description"`
	Icon        string `json:"icon"`
	Type        string `json:"type"`
	WhoMaySend  string `json:"whoMaySend"`
	WhoMayAdd   string `json:"whoMayAdd"`
	MemberCount uint32 `json:"memberCount"`
	Order       uint64 `json:"order,string"`
	Encrypted   *bool  `json:"encrypted,omitempty"`    // only with an epoch
	Epoch       uint64 `json:"epoch,string,omitempty"` // a channel has none
	Role        string `json:"role,omitempty"`         // a backend has none
}

// viewGroup sends a request whose answer is a GroupView.
func viewGroup(g *groupCall, e effect, r *nodepb.GroupRequest) (*groupView, *nodepb.Fault) {
	answer, f := askGroup(g, e, r)
	if f != nil {
		return nil, f
	}
	v := answer.GetGroup()
	if v == nil {
		return nil, g.unexpected(e)
	}
	s, kind := v.GetSettings(), typeGroup
	if v.GetChannel() {
		kind = typeChannel
	}
	view := &groupView{
		Group: g.group, Name: s.GetName(), Description: s.GetDescription(), Icon: s.GetIcon(), Type: kind,
		WhoMaySend: s.GetWhoMaySend().String(), WhoMayAdd: s.GetWhoMayAdd().String(),
		MemberCount: v.GetMemberCount(), Order: v.GetOrder(), Epoch: v.GetEpoch(),
	}
	if view.Epoch != 0 {
		view.Encrypted = &v.Encrypted
	}
	if g.caller.user != "" {
		view.Role = v.GetRole().String()
	}
	return view, nil
}

func readGroup(g *groupCall) (*groupView, *nodepb.Fault) {
	return viewGroup(g, reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
}

// getGroup: GET /v1/groups/{group}.
func getGroup(g *groupCall) (reply, *nodepb.Fault) {
	view, f := readGroup(g)
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, view)
}

// patchGroup: PATCH /v1/groups/{group}; what is left out stays.
func (a *groupsAPI) patchGroup(g *groupCall) (reply, *nodepb.Fault) {
	update, f := readSettings(g.call, fields{})
	if f != nil {
		return reply{}, f
	}
	if f := a.HoldPicture(g.call, "icon", update.GetIcon(), g.group); f != nil {
		return reply{}, f
	}
	view, f := viewGroup(g, writes, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: update}})
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, view)
}

// readSettings reads a body that holds a group's settings, and the fields of into.
func readSettings(c *call, into fields) (*nodepb.UpdateGroup, *nodepb.Fault) {
	s := &nodepb.UpdateGroup{}
	var send, add *string
	into["name"], into["description"], into["icon"] = &s.Name, &s.Description, &s.Icon
	into["whoMaySend"], into["whoMayAdd"], into["encrypted"] = &send, &add, &s.Encrypted
	if f := c.read(into); f != nil {
		return nil, f
	}
	if f := c.Level().Require(feature.Recovery, "encrypted"); f != nil {
		if s.GetEncrypted() {
			return nil, f
		}
		s.Encrypted = nil // every group is plain
	}
	var sendFault, addFault *nodepb.Fault
	s.WhoMaySend, sendFault = enum[storepb.GroupSettings_Who]("whoMaySend", send)
	s.WhoMayAdd, addFault = enum[storepb.GroupSettings_Who]("whoMayAdd", add)
	return s, cmp.Or(
		atMost("name", s.GetName(), limits.GroupName),
		atMost("description", s.GetDescription(), limits.GroupDescription),
		atMost("icon", s.GetIcon(), limits.GroupIcon),
		sendFault, addFault,
	)
}

// deleteGroup: DELETE /v1/groups/{group}.
func deleteGroup(g *groupCall) (reply, *nodepb.Fault) {
	return confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}})
}

// listGroups: GET /v1/groups. The caller's actor lists the ids, and each group says whether
// the caller is a member now.
func listGroups(c *call) (reply, *nodepb.Fault) {
	list := &nodepb.ListGroups{Limit: listDefault}
	query := parameters{"after": idParameter(&list.After, ident.CheckGroup), "limit": limitParameter(&list.Limit, limits.PageEntries)}
	var user string
	if c.byBackend() {
		query["user"] = idParameter(&user, ident.CheckUser)
	}
	f := readQuery(c.r.URL, query)
	if f == nil && c.byBackend() {
		f = c.actAs("user", user)
	}
	if f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ListGroups{ListGroups: list}
	page, f := askFor(c, reads, q, (*nodepb.Answer).GetGroupIds)
	if f != nil {
		return reply{}, f
	}
	ids, next := page.GetGroups(), list.GetAfter()
	if len(ids) > 0 {
		next = ids[len(ids)-1]
	}
	views := make([]*groupView, len(ids))
	if f := c.forEach(len(ids), func(i int) (f *nodepb.Fault) {
		views[i], f = readGroup(&groupCall{call: c, group: ids[i], account: page.GetAccount()})
		if hasCode(f, fault.NotFound, fault.PermissionDenied) {
			return nil
		}
		return f
	}); f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, struct {
		Groups []*groupView `json:"groups"`
		Next   string       `json:"next"`
		End    bool         `json:"end"`
	}{slices.DeleteFunc(views, func(v *groupView) bool { return v == nil }), next, page.GetEnd()})
}
