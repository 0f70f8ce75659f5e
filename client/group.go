package client

import (
	"context"
	"fmt"
	"net/http"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// Role is what a member may do in a group.
type Role string

// The roles. Admins change the settings, appoint admins and remove members. The one
// owner may also demote or remove admins, hand over ownership and delete the group.
const (
	RoleOwner  Role = "OWNER"
	RoleAdmin  Role = "ADMIN"
	RoleMember Role = "MEMBER"
)

// Permission names the members who may do something.
type Permission string

// The permissions. AdminsOnly includes the owner.
const (
	AllMembers Permission = "EVERYONE"
	AdminsOnly Permission = "ADMINS"
)

// GroupSettings are the properties of a group that its admins can change.
type GroupSettings struct {
	Name, Description string
	// Icon is a media id. The server does not check it.
	Icon string
	// WhoMayAdd also says who may invite.
	WhoMaySend, WhoMayAdd Permission
}

// Group describes a group that the user is a member of.
type Group struct {
	// ID begins with "g_". InGroup makes a Conversation of it.
	ID string
	GroupSettings
	MemberCount int
	// Order is that of the group's newest message or event.
	Order uint64
	// Role is this user's.
	Role Role
	// Channel is true for a channel, whose posts need Subscribe.
	Channel bool
	// Encrypted is true once the group's members encrypt their messages. It never returns to false.
	Encrypted bool
	// PastVisible lets new members read the history from before they joined.
	PastVisible bool
	Data        Data
	// Closed is true once a backend has closed the group. It is then in no list, and can only be read.
	Closed bool
}

// GroupDraft is a group to be created. Only Name is needed.
type GroupDraft struct {
	Name, Description, Icon string
	// WhoMaySend and WhoMayAdd are AllMembers where they are left out.
	WhoMaySend, WhoMayAdd Permission
	// Members are the users to add besides the creator, who becomes the owner.
	Members []string
	// IdempotencyKey makes this user's calls with that key create one group. If it is
	// empty, one is generated. Set it to be able to repeat a call whose outcome is unknown.
	IdempotencyKey string
	// Channel makes a channel. Only its admins send, and WhoMayAdd is AdminsOnly if left out.
	Channel bool
	// Encrypted makes the group encrypted from the start, even if some members have no keys.
	Encrypted bool
	// PastVisible lets new members read the history from before they joined.
	PastVisible bool
	Data        Data
}

// NotAdded is a user whom CreateGroup or AddMembers could not add. Code is ErrNotFound for an unknown
// user, ErrPermissionDenied for one who has blocked the caller, and
// ErrFailedPrecondition for one who is in too many groups. It is empty if the request
// was a repetition.
type NotAdded struct {
	User string `json:"user"`
	Code Code   `json:"code"`
	// Reason narrows Code, and may be empty.
	Reason string `json:"reason"`
}

// GroupUpdate lists changes to a group's settings; nil fields stay as they are.
type GroupUpdate struct {
	Name        *string     `json:"name,omitempty"`
	Description *string     `json:"description,omitempty"`
	Icon        *string     `json:"icon,omitempty"`
	WhoMaySend  *Permission `json:"whoMaySend,omitempty"`
	WhoMayAdd   *Permission `json:"whoMayAdd,omitempty"`
	// Encrypted can only be set to true. Any member may set it, if it changes nothing else.
	Encrypted   *bool `json:"encrypted,omitempty"`
	PastVisible *bool `json:"pastVisible,omitempty"`
	// Data replaces the whole object.
	Data *Data `json:"data,omitempty"`
}

type groupAnswer struct {
	Group       string     `json:"group"`
	Name        string     `json:"name"`
	Description string     `json:"description"`
	Icon        string     `json:"icon"`
	WhoMaySend  Permission `json:"whoMaySend"`
	WhoMayAdd   Permission `json:"whoMayAdd"`
	MemberCount int        `json:"memberCount"`
	Order       uint64     `json:"order,string"`
	Role        Role       `json:"role"`
	NotAdded    []NotAdded `json:"notAdded"`
	Type        string     `json:"type"`
	Encrypted   bool       `json:"encrypted"`
	PastVisible bool       `json:"pastVisible"`
	Data        Data       `json:"data"`
	Closed      bool       `json:"closed"`
}

const typeChannel = "CHANNEL"

func (a groupAnswer) group() Group {
	return Group{
		ID: a.Group, MemberCount: a.MemberCount, Order: a.Order, Role: a.Role, Channel: a.Type == typeChannel, Encrypted: a.Encrypted,
		PastVisible: a.PastVisible, Data: a.Data, Closed: a.Closed,
		GroupSettings: GroupSettings{Name: a.Name, Description: a.Description, Icon: a.Icon, WhoMaySend: a.WhoMaySend, WhoMayAdd: a.WhoMayAdd},
	}
}

const pathGroups = "/v1/groups"

// groupCall makes a call below a group's path.
func (c *Client) groupCall(ctx context.Context, what, method, group, below string, in, out any) error {
	if group == "" { // the path would be that of another call
		return fmt.Errorf("client: %s: %w: group: must not be empty", what, ErrInvalidArgument)
	}
	return c.call(ctx, what, method, pathGroups+"/"+segment(group)+below, in, out)
}

// CreateGroup creates a group that this user owns. It returns the group and the users
// who could not be added. If a response is lost or the refusal is temporary, it
// repeats the request up to twice under the same idempotency key.
func (c *Client) CreateGroup(ctx context.Context, d GroupDraft) (Group, []NotAdded, error) {
	kind := ""
	if d.Channel {
		kind = typeChannel
	}
	in := keyed{key: d.IdempotencyKey, body: struct {
		Name        string     `json:"name"`
		Description string     `json:"description,omitempty"`
		Icon        string     `json:"icon,omitempty"`
		WhoMaySend  Permission `json:"whoMaySend,omitempty"`
		WhoMayAdd   Permission `json:"whoMayAdd,omitempty"`
		Members     []string   `json:"members,omitempty"`
		Type        string     `json:"type,omitempty"`
		Encrypted   bool       `json:"encrypted,omitempty"`
		PastVisible bool       `json:"pastVisible,omitempty"`
		Data        Data       `json:"data,omitempty"`
	}{d.Name, d.Description, d.Icon, d.WhoMaySend, d.WhoMayAdd, d.Members, kind, d.Encrypted, d.PastVisible, d.Data}}
	if in.key == "" {
		in.key = uuid.NewString()
	}
	var out groupAnswer
	if err := c.retry(ctx, func() error { return c.call(ctx, "create group", http.MethodPost, pathGroups, in, &out) }); err != nil {
		return Group{}, nil, err
	}
	if !d.Channel {
		c.groupChanged(ctx, out.Group, e2ee.MemberChange{Created: true, Added: d.Members})
	}
	return out.group(), out.NotAdded, nil
}

// Groups lists all groups that the user is a member of, by id.
func (c *Client) Groups(ctx context.Context) ([]Group, error) {
	var groups []Group
	err := c.readPages(ctx, func(query string) (page, error) {
		var out struct {
			page
			Groups []groupAnswer `json:"groups"`
		}
		err := c.call(ctx, "groups", http.MethodGet, pathGroups+query, nil, &out)
		for _, g := range out.Groups {
			groups = append(groups, g.group())
		}
		return out.page, err
	})
	if err != nil {
		return nil, err
	}
	return groups, nil
}

// Group returns one group. Like every call on a group, it returns ErrNotFound if the
// group does not exist and ErrPermissionDenied if the user is not a member.
func (c *Client) Group(ctx context.Context, group string) (Group, error) {
	var out groupAnswer
	err := c.groupCall(ctx, "group", http.MethodGet, group, "", nil, &out)
	return out.group(), err
}

// UpdateGroup changes a group's settings and returns the group. It is for admins.
func (c *Client) UpdateGroup(ctx context.Context, group string, update GroupUpdate) (Group, error) {
	var out groupAnswer
	err := c.changeGroup(ctx, "update group", http.MethodPatch, group, "", update, &out)
	if update.Encrypted != nil {
		c.groupChanged(ctx, group, e2ee.MemberChange{})
	}
	return out.group(), err
}

// DeleteGroup deletes a group for all members. It is for the owner.
func (c *Client) DeleteGroup(ctx context.Context, group string) error {
	return c.changeGroup(ctx, "delete group", http.MethodDelete, group, "", nil, nil)
}
