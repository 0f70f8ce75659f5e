package api

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The values of a group's type.
const (
	typeGroup   = "GROUP"
	typeChannel = "CHANNEL"
)

// newGroup is a validated POST /v1/groups.
type newGroup struct {
	settings  *storepb.GroupSettings
	members   []string // distinct, and without the caller
	channel   bool
	encrypted bool
	key       string // the Idempotency-Key, or empty
}

// createdView is the response to POST /v1/groups.
type createdView struct {
	*groupView
	NotAdded []notAdded `json:"notAdded"`
}

// notAdded is a requested member who is not in the new group.
type notAdded struct {
	User   string `json:"user"`
	Code   string `json:"code,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// createGroup: POST /v1/groups.
func (a *groupsAPI) createGroup(c *call) (reply, *nodepb.Fault) {
	n, f := a.readNewGroup(c)
	if f != nil {
		return reply{}, f
	}
	devices, f := c.linked()
	if f != nil {
		return reply{}, f
	}
	creator := c.caller.user
	if c.byBackend() {
		creator = "server:" + creator // or the owner could take a backend's key first
	}
	g := &groupCall{call: c, group: groupID(creator, devices.GetAccount(), n.key), account: devices.GetAccount()}
	if n.key != "" {
		switch view, f := readGroup(g); {
		case f == nil:
			return createdEarlier(g, view, n.members)
		case !hasCode(f, fault.NotFound):
			return reply{}, f
		}
	}
	if f := a.HoldPicture(c, "icon", n.settings.GetIcon(), g.group); f != nil {
		return reply{}, f
	}
	if _, f := reserve(g, c.caller.user); f != nil {
		return reply{}, f
	}
	members, refused, f := reserveAll(g, n.members)
	if f != nil {
		return reply{}, f
	}
	view, f := viewGroup(g, writes, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{
		Create: &nodepb.CreateGroup{Settings: n.settings, Members: members, Channel: n.channel, Encrypted: n.encrypted},
	}})
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusCreated, createdView{view, refused})
}

func (a *groupsAPI) readNewGroup(c *call) (newGroup, *nodepb.Fault) {
	var n newGroup
	var users []string
	kind := typeGroup
	var s *nodepb.UpdateGroup
	f := readWithCaller(c, "owner", fields{"members": &users, "type": &kind}, func(into fields) (f *nodepb.Fault) {
		s, f = readSettings(c, into)
		return f
	})
	switch {
	case f != nil:
		return n, f
	case kind == typeChannel:
		if f := channelDefaults(c, s); f != nil {
			return n, f
		}
		n.channel = true
	case kind != typeGroup:
		return n, invalid("type", "must be GROUP or CHANNEL")
	}
	n.settings = &storepb.GroupSettings{
		Name: s.GetName(), Description: s.GetDescription(), Icon: s.GetIcon(), WhoMaySend: s.GetWhoMaySend(), WhoMayAdd: s.GetWhoMayAdd(),
	}
	n.encrypted = s.GetEncrypted()
	seen := map[string]bool{c.caller.user: true}
	for i, user := range users {
		if err := ident.CheckUser(user); err != nil {
			return n, invalid(fmt.Sprintf("members[%d]", i), err.Error())
		}
		if !seen[user] {
			seen[user], n.members = true, append(n.members, user)
		}
		if n.channel && len(seen) > limits.GroupMembersMax {
			return n, fault.New(fault.FailedPrecondition, fault.ReasonMemberLimit,
				"members: a channel can be created with at most %d members, including the owner; add or invite the others afterwards", limits.GroupMembersMax)
		}
		if !n.channel && len(seen) > a.MaxMembers() {
			return n, fault.New(fault.FailedPrecondition, fault.ReasonMemberLimit, "members: a group can have at most %d members, including the owner", a.MaxMembers())
		}
	}
	n.key, f = idempotencyText(c.r.Header)
	return n, f
}

// channelDefaults completes and checks the settings of a new channel.
func channelDefaults(c *call, s *nodepb.UpdateGroup) *nodepb.Fault {
	admins := storepb.GroupSettings_ADMINS.Enum()
	s.WhoMaySend, s.WhoMayAdd = cmp.Or(s.WhoMaySend, admins), cmp.Or(s.WhoMayAdd, admins)
	if s.GetWhoMaySend() != *admins {
		return invalid("whoMaySend", "must be ADMINS in a channel")
	}
	if s.GetEncrypted() {
		return invalid("encrypted", "a channel cannot be encrypted")
	}
	return c.Level().Require(feature.Channels, "creating a channel")
}

// groupID returns a random id, or the one that an Idempotency-Key stands for. The account
// keeps a later owner of the same name from reaching the group. The derivation must never
// change, or a retry across an upgrade would create a second group.
func groupID(user string, account uint64, key string) string {
	if key == "" {
		key = rand.Text()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%d\x00%s", user, account, key))
	return ident.GroupPrefix + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:26])
}

// reserveAll returns the users who may be added, with their accounts, and those who may not.
// If any user's actor gives no definite answer, the whole call fails and can be repeated.
func reserveAll(g *groupCall, users []string) ([]*storepb.GroupMember, []notAdded, *nodepb.Fault) {
	accounts, refusals := make([]uint64, len(users)), make([]*nodepb.Fault, len(users))
	if f := g.forEach(len(users), func(i int) (f *nodepb.Fault) {
		accounts[i], f = reserve(g, users[i])
		if hasCode(f, fault.NotFound, fault.PermissionDenied) || f.GetReason() == fault.ReasonGroupLimit {
			refusals[i] = f
			return nil
		}
		return f
	}); f != nil {
		return nil, nil, f
	}
	var members []*storepb.GroupMember
	refused := []notAdded{}
	for i, user := range users {
		if f := refusals[i]; f != nil {
			refused = append(refused, notAdded{User: user, Code: f.GetCode(), Reason: f.GetReason()})
		} else {
			members = append(members, &storepb.GroupMember{User: user, Account: accounts[i]})
		}
	}
	return members, refused, nil
}

// createdEarlier answers a retry. The first call's refusals are not stored, so it names the
// requested users who are not members now, without a code.
func createdEarlier(g *groupCall, view *groupView, users []string) (reply, *nodepb.Fault) {
	list, f := readMembers(g, &nodepb.ListMembers{Limit: limits.GroupMembersMax})
	if f != nil && (view.Type != typeChannel || !hasCode(f, fault.PermissionDenied)) { // the creator may no longer be an admin
		return reply{}, f
	}
	isMember, last := map[string]bool{}, ""
	for _, m := range list.GetMembers() {
		isMember[m.GetUser()], last = true, m.GetUser()
	}
	missing := []notAdded{}
	for _, user := range users {
		if !isMember[user] && (list.GetEnd() || user < last) { // a channel may have more than one page
			missing = append(missing, notAdded{User: user})
		}
	}
	return object(http.StatusCreated, createdView{view, missing})
}
