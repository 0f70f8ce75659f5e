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

const groupsPath = "/v1/groups"

// pageWeight is the cost, in the device's rate limit, of a long list or a page of a log.
const pageWeight = 4

func (a *API) groupRoutes() routes {
	const group = groupsPath + "/{group}"
	return routes{
		"POST " + groupsPath:                  a.withGroups(changeWeight, a.createGroup),
		"GET " + groupsPath:                   a.withGroups(1, a.listGroups),
		"GET " + group:                        a.inGroup(1, a.getGroup),
		"PATCH " + group:                      a.inGroup(changeWeight, a.patchGroup),
		"DELETE " + group:                     a.inGroup(changeWeight, a.deleteGroup),
		"GET " + group + "/members":           a.inGroup(pageWeight, a.listMembers),
		"PUT " + group + "/members/{user}":    a.inGroup(changeWeight, a.setMember),
		"DELETE " + group + "/members/{user}": a.inGroup(changeWeight, a.removeMember),
		"POST " + group + "/invites":          a.inGroup(changeWeight, a.createGroupInvite),
		"DELETE " + group + "/invites/{code}": a.inGroup(changeWeight, a.revokeGroupInvite),
		"POST " + group + "/join":             a.inGroup(changeWeight, a.joinGroup),
		"GET " + group + "/messages":          a.inGroup(pageWeight, a.groupHistory),
		"GET " + group + "/receipts":          a.inGroup(pageWeight, a.groupReceipts),
	}
}

// withGroups authenticates a call, and refuses it until every node knows groups.
func (a *API) withGroups(weight int, h handler) handler {
	return a.authenticatedAt(weight, func(c *call) (reply, *nodepb.Fault) {
		if f := a.cfg.Level().Require(feature.Groups, "a call under "+groupsPath); f != nil {
			return reply{}, f
		}
		return h(c)
	})
}

// inGroup is withGroups for a call whose path names a group.
func (a *API) inGroup(weight int, h func(*groupCall) (reply, *nodepb.Fault)) handler {
	return a.withGroups(weight, forGroup(h))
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
func (a *API) askGroup(g *groupCall, e effect, r *nodepb.GroupRequest) (*nodepb.Answer, *nodepb.Fault) {
	if g.account == 0 {
		devices, f := a.linked(g.call)
		if f != nil {
			return nil, f
		}
		g.account = devices.GetAccount()
	}
	r.Account = g.account
	return a.ask(g.call, e, &nodepb.Ask{User: g.group, Asker: g.caller.user, Device: g.caller.device, Body: &nodepb.Ask_Group{Group: r}})
}

// confirmGroup sends a request whose answer is Done.
func (a *API) confirmGroup(g *groupCall, r *nodepb.GroupRequest) (reply, *nodepb.Fault) {
	answer, f := a.askGroup(g, writes, r)
	if f != nil {
		return reply{}, f
	}
	return a.noContent(g.call, answer)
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
func (a *API) viewGroup(g *groupCall, e effect, r *nodepb.GroupRequest) (*groupView, *nodepb.Fault) {
	answer, f := a.askGroup(g, e, r)
	if f != nil {
		return nil, f
	}
	v := answer.GetGroup()
	if v == nil {
		return nil, a.unexpected(g.call, e)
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

func (a *API) readGroup(g *groupCall) (*groupView, *nodepb.Fault) {
	return a.viewGroup(g, reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
}

// getGroup: GET /v1/groups/{group}.
func (a *API) getGroup(g *groupCall) (reply, *nodepb.Fault) {
	view, f := a.readGroup(g)
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, view)
}

// patchGroup: PATCH /v1/groups/{group}; what is left out stays.
func (a *API) patchGroup(g *groupCall) (reply, *nodepb.Fault) {
	update, f := a.readSettings(g.call, fields{})
	if f != nil {
		return reply{}, f
	}
	if f := a.holdPicture(g.call, "icon", update.GetIcon(), g.group); f != nil {
		return reply{}, f
	}
	view, f := a.viewGroup(g, writes, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: update}})
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, view)
}

// readSettings reads a body that holds a group's settings, and the fields of into.
func (a *API) readSettings(c *call, into fields) (*nodepb.UpdateGroup, *nodepb.Fault) {
	s := &nodepb.UpdateGroup{}
	var send, add *string
	into["name"], into["description"], into["icon"] = &s.Name, &s.Description, &s.Icon
	into["whoMaySend"], into["whoMayAdd"], into["encrypted"] = &send, &add, &s.Encrypted
	if f := c.read(into); f != nil {
		return nil, f
	}
	if f := a.cfg.Level().Require(feature.Recovery, "encrypted"); f != nil {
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
func (a *API) deleteGroup(g *groupCall) (reply, *nodepb.Fault) {
	return a.confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}})
}

// listGroups: GET /v1/groups. The caller's actor lists the ids, and each group says whether
// the caller is a member now.
func (a *API) listGroups(c *call) (reply, *nodepb.Fault) {
	list := &nodepb.ListGroups{Limit: listDefault}
	query := parameters{"after": idParameter(&list.After, ident.CheckGroup), "limit": limitParameter(&list.Limit, limits.PageEntries)}
	var user string
	if c.server() {
		query["user"] = idParameter(&user, ident.CheckUser)
	}
	f := readQuery(c.r.URL, query)
	if f == nil && c.server() {
		f = c.actAs("user", user)
	}
	if f != nil {
		return reply{}, f
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_ListGroups{ListGroups: list}
	answer, f := a.ask(c, reads, q)
	if f != nil {
		return reply{}, f
	}
	page := answer.GetGroupIds()
	if page == nil {
		return reply{}, a.unexpected(c, reads)
	}
	ids, next := page.GetGroups(), list.GetAfter()
	if len(ids) > 0 {
		next = ids[len(ids)-1]
	}
	views := make([]*groupView, len(ids))
	if f := a.forEach(c, len(ids), func(i int) (f *nodepb.Fault) {
		views[i], f = a.readGroup(&groupCall{call: c, group: ids[i], account: page.GetAccount()})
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
