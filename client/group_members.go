package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// Member is a user in a group.
type Member struct {
	User string `json:"user"`
	Role Role   `json:"role"`
}

// Invite lets anybody who has its code join a group, until it expires or is revoked.
type Invite struct {
	Code      string    `json:"code"`
	ExpiresAt time.Time `json:"expiresAt"`
	// Token is what to pass on. JoinGroup and RevokeInvite take it in place of the Code. With encryption
	// it also has a secret, by which this user's devices announce whoever joins; see ReadersAnnounced.
	Token string `json:"-"`
}

// Members lists all members of a group, by user id.
func (c *Client) Members(ctx context.Context, group string) ([]Member, error) {
	var members []Member
	err := c.readPages(ctx, func(query string) (page, error) {
		var out struct {
			page
			Members []Member `json:"members"`
		}
		err := c.groupCall(ctx, "members", http.MethodGet, group, "/members"+query, nil, &out)
		members = append(members, out.Members...)
		return out.page, err
	})
	if err != nil {
		return nil, err
	}
	return members, nil
}

func (c *Client) memberCall(ctx context.Context, what, method, group, user string, in any) error {
	if user == "" {
		return fmt.Errorf("client: %s: %w: user: must not be empty", what, ErrInvalidArgument)
	}
	err := c.changeGroup(ctx, what, method, group, "/members/"+segment(user), in, nil)
	var change e2ee.MemberChange
	if err == nil && method == http.MethodPut {
		change.Added = []string{user}
	} else if err == nil {
		change.Removed = []string{user}
	}
	c.groupChanged(ctx, group, change)
	return err
}

// AddMember adds a user to a group. Adding a member again changes nothing, not even
// the role. A user who has blocked this one is refused with ErrPermissionDenied, and
// can still join by invitation.
func (c *Client) AddMember(ctx context.Context, group, user string) error {
	return c.memberCall(ctx, "add member", http.MethodPut, group, user, nil)
}

// AddMembers adds up to 256 users as AddMember does, but with one event, and returns those who were
// refused. After an error some may be members; repeat the call.
func (c *Client) AddMembers(ctx context.Context, group string, users []string) ([]NotAdded, error) {
	var out struct {
		NotAdded []NotAdded `json:"notAdded"`
	}
	err := c.changeGroup(ctx, "add members", http.MethodPost, group, "/members", map[string][]string{"users": append([]string{}, users...)}, &out)
	var change e2ee.MemberChange
	if err == nil {
		change.Added = slices.DeleteFunc(slices.Clone(users), func(user string) bool {
			return slices.ContainsFunc(out.NotAdded, func(n NotAdded) bool { return n.User == user })
		})
	}
	c.groupChanged(ctx, group, change)
	return out.NotAdded, err
}

// SetRole changes a member's role, or adds a user with that role. Only a member can be
// given RoleOwner, which makes the previous owner an admin.
func (c *Client) SetRole(ctx context.Context, group, user string, role Role) error {
	err := c.memberCall(ctx, "set role", http.MethodPut, group, user, map[string]Role{"role": role})
	if err == nil && role != RoleMember {
		c.tellCipher(ctx, func(m *e2ee.Machine) { m.Promoted(group, user) })
	}
	return err
}

// RemoveMember removes a member and revokes its invitations. Removing a user who is
// not a member changes nothing.
func (c *Client) RemoveMember(ctx context.Context, group, user string) error {
	return c.memberCall(ctx, "remove member", http.MethodDelete, group, user, nil)
}

// LeaveGroup removes this user from a group. If the owner leaves, the longest-standing
// admin, or else member, becomes the owner. The last member's leaving deletes the group.
func (c *Client) LeaveGroup(ctx context.Context, group string) error {
	user, err := c.user(ctx)
	if err != nil {
		return wrap("leave group", err)
	}
	return c.memberCall(ctx, "leave group", http.MethodDelete, group, user, nil)
}

// CreateInvite makes an invitation to a group. Its holder also needs the group's id. A
// ttl of 0 leaves its lifetime to the server.
func (c *Client) CreateInvite(ctx context.Context, group string, ttl time.Duration) (Invite, error) {
	in := map[string]string{}
	if ttl != 0 {
		in["ttl"] = fmt.Sprintf("%.3fs", ttl.Seconds())
	}
	var out Invite
	err := c.groupCall(ctx, "create invite", http.MethodPost, group, "/invites", in, &out)
	if out.Token = out.Code; err == nil {
		c.tellCipher(ctx, func(m *e2ee.Machine) { out.Token = m.InviteToken(group, out.Code) })
	}
	return out, err
}

// RevokeInvite ends an invitation, by its code or its OpenInvite.ID. It is for the invitation's author and for admins.
func (c *Client) RevokeInvite(ctx context.Context, group, code string) error {
	if code, _ = e2ee.SplitInvite(code); code == "" {
		return fmt.Errorf("client: revoke invite: %w: code: must not be empty", ErrInvalidArgument)
	}
	return c.groupCall(ctx, "revoke invite", http.MethodDelete, group, "/invites/"+segment(code), nil, nil)
}

// JoinGroup joins a group by an invitation's Token or Code. It returns ErrPermissionDenied if that is
// unknown, expired or revoked. For a member it changes nothing.
func (c *Client) JoinGroup(ctx context.Context, group, token string) error {
	code, _ := e2ee.SplitInvite(token)
	err := c.groupCall(ctx, "join group", http.MethodPost, group, "/join", map[string]string{"code": code}, nil)
	c.groupChanged(ctx, group, e2ee.MemberChange{})
	if err == nil {
		// The user has joined, so a failure here only leaves the members' warning in place.
		_ = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) { return m.Joined(group, token), nil })
	}
	return err
}
