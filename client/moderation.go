package client

import (
	"context"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Rules says what the server's users cannot do, so that an app can hide it.
type Rules struct{ StartChats, CreateGroups, EditProfile, LookUp, Encrypt bool }

// The reasons of refusals by a rule or a limit. A group's ban is ErrPermissionDenied with ReasonBanned.
const (
	ReasonStartChats   = "start_chats"
	ReasonCreateGroups = "create_groups"
	ReasonEditProfile  = "edit_profile"
	ReasonLookUp       = "look_up"
	ReasonEncrypt      = "encrypt"   // see AllowPlaintext
	ReasonPrivacy      = "privacy"   // the user does not let this one add them to groups
	ReasonStrangers    = "strangers" // too many new conversations today
	ReasonReports      = "reports"   // too many reports today
)

// AllowPlaintext lets this device use plaintext in a conversation that refuses messages with
// ReasonEncrypt, for as long as the server forbids encryption. The zero Conversation stands for
// status posts. Ask the user first: the server can read what follows. A message that was written
// earlier and still waits is refused with ReasonEncrypt all the same.
func (c *Client) AllowPlaintext(ctx context.Context, conv Conversation) error {
	var unsent []string
	for _, d := range c.Unsent() {
		if d.To == conv {
			unsent = append(unsent, d.ID)
		}
	}
	return wrap("allow plaintext", c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) {
		m.AllowPlaintext(e2ee.Conversation(conv), unsent...)
		return false, nil
	}))
}

// Report is a complaint about a user, for the server's operator.
type Report struct {
	User string
	// Reason has up to 1,000 characters.
	Reason       string
	Conversation Conversation
	// Messages are up to 20, with 64 KiB in all. Their ID, Kind and Payload are sent in plaintext,
	// also from an encrypted conversation.
	Messages []*Message
}

// Report files a report, and returns its id. The reported user is not told.
func (c *Client) Report(ctx context.Context, r Report) (id string, err error) {
	messages := []map[string]any{}
	for _, m := range r.Messages {
		messages = append(messages, map[string]any{"id": m.ID, "kind": clientpb.Kind(max(m.Kind, KindText)).String(), "payload": m.Payload})
	}
	in := map[string]any{"user": r.User, "reason": r.Reason, "messages": messages}
	if r.Conversation != (Conversation{}) {
		in["conversation"] = r.Conversation.String()
	}
	var out struct {
		ID string `json:"id"`
	}
	err = c.call(ctx, "report", http.MethodPost, "/v1/reports", in, &out)
	return out.ID, err
}

// BanMember removes a user from a group, and keeps them out until an admin adds them or lifts the ban.
func (c *Client) BanMember(ctx context.Context, group, user string) error {
	err := c.changeGroup(ctx, "ban member", http.MethodDelete, group, "/members/"+segment(user)+"?ban=true", nil, nil)
	var change e2ee.MemberChange
	if err == nil {
		change.Removed = []string{user}
	}
	c.groupChanged(ctx, group, change)
	return err
}

// Bans lists the users who are banned from a group. It is for admins.
func (c *Client) Bans(ctx context.Context, group string) ([]string, error) {
	var out struct {
		Users []string `json:"users"`
	}
	err := c.groupCall(ctx, "bans", http.MethodGet, group, "/bans", nil, &out)
	return out.Users, err
}

// LiftBan lets a user join a group again.
func (c *Client) LiftBan(ctx context.Context, group, user string) error {
	return c.groupCall(ctx, "lift ban", http.MethodDelete, group, "/bans/"+segment(user), nil, nil)
}

// OpenInvite is an invitation that still works. By is empty if the backend made it.
type OpenInvite struct {
	ID        string    `json:"id"`
	By        string    `json:"by"`
	ExpiresAt time.Time `json:"expiresAt"`
}

// Invites lists a group's invitations: all for an admin, and otherwise the user's own.
func (c *Client) Invites(ctx context.Context, group string) ([]OpenInvite, error) {
	var out struct {
		Invites []OpenInvite `json:"invites"`
	}
	err := c.groupCall(ctx, "invites", http.MethodGet, group, "/invites", nil, &out)
	return out.Invites, err
}
