package chat

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// groupNames finds the name of a group before its lines are shown. The receiving
// goroutine owns it.
type groupNames struct {
	sdk   *client.Client
	me    string
	asked map[string]bool // groups whose name is known, or was asked for in this run
}

func newGroupNames(sdk *client.Client, m *talk.Model) *groupNames {
	n := &groupNames{sdk: sdk, me: m.Me, asked: map[string]bool{}}
	for _, id := range m.NamedGroups() {
		n.asked[id] = true
	}
	return n
}

// before returns the name to apply before an event, or nil. If the server does not
// give the name, the id is shown instead.
func (n *groupNames) before(ctx context.Context, e client.Event) talk.Event {
	var group string
	switch e := e.(type) {
	case *client.Message:
		group = e.Conversation.Group
	case *client.Post:
		group = e.Group
	case *client.ReadersAdded:
		group = e.Group
	case *client.GroupEvent:
		group = e.Group
		if e.Change == client.GroupCreated || e.Change == client.GroupUpdated {
			n.asked[group] = true
			return talk.Named{User: group, Name: plain.Name(e.Settings.Name)}
		}
		if e.Change == client.MembersAdded && hasMember(e.Members, n.me) {
			delete(n.asked, group) // it may have been renamed since an earlier membership
		}
	}
	if group == "" || n.asked[group] {
		return nil
	}
	n.asked[group] = true
	const timeout = 3 * time.Second // later events wait meanwhile
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	g, err := n.sdk.Group(ctx, group)
	if err != nil {
		return nil
	}
	return talk.Named{User: group, Name: plain.Name(g.Name)}
}

func hasMember(members []client.Member, user string) bool {
	return slices.ContainsFunc(members, func(m client.Member) bool { return m.User == user })
}

// eventLine turns a change of a group into a line of its timeline.
func eventLine(e *client.GroupEvent) talk.Arrived {
	return talk.Arrived{
		Conversation: e.Group, ID: fmt.Sprintf("%d-%d", e.Order, e.Time), From: e.Group, Order: e.Order, Time: uint64(e.Time),
		Body: talk.Body{Kind: talk.KindEvent, Text: plain.Clean(describe(e)).OneLine()}, OpensPast: e.PastVisible,
	}
}

// readersNote says for whom this device encrypts from now on. The chat posts no status, so only a
// group has readers.
func readersNote(e *client.ReadersAdded, now time.Time) talk.Event {
	if e.Group == "" || len(e.Users) == 0 {
		return nil
	}
	// Every reader is named, or one could hide among many.
	text := strings.Join(e.Users, ", ") + " can read your messages here"
	warning := "warning: " + text + ", added by the server, by a link or by an older client"
	note := talk.Noted{Conversation: e.Group, Text: text, At: now}
	switch e.Source {
	case client.ReadersListed:
	case client.ReadersAnnounced:
		note.Text, note.Corrects = text+", added by "+e.By, warning
	default:
		note.Text = warning
	}
	return note
}

// describe returns a change as a sentence.
func describe(e *client.GroupEvent) string {
	others := slices.DeleteFunc(slices.Clone(e.Members), func(m client.Member) bool { return m.User == e.By })
	noun, by := "group", e.By
	if e.Channel {
		noun = "channel"
	}
	if by == "" {
		by = "the server"
	}
	switch e.Change {
	case client.GroupCreated:
		if len(others) == 0 {
			return e.By + " created the group"
		}
		return e.By + " created the group with " + listUsers(others)
	case client.MembersAdded:
		if len(others) == 0 {
			return e.By + " joined"
		}
		return by + " added " + listUsers(others)
	case client.MembersRemoved:
		if len(others) == 0 {
			return listUsers(e.Members) + " left"
		}
		return by + " removed " + listUsers(others)
	case client.RolesChanged:
		return describeRoles(e.Members)
	case client.GroupUpdated:
		return by + " changed the " + noun + ": " + describeSettings(e.Settings, e.PastVisible)
	case client.GroupDeleted:
		if e.Closed {
			return "the group was closed"
		}
		return "the " + noun + " was deleted"
	default:
		return "the group changed"
	}
}

func listUsers(members []client.Member) string {
	var users []string
	for _, m := range members {
		users = append(users, m.User)
	}
	return string(screen.Users(users))
}

func describeRoles(members []client.Member) string {
	var parts []string
	for _, m := range members {
		role := "a member"
		switch m.Role {
		case client.RoleOwner:
			role = "the owner"
		case client.RoleAdmin:
			role = "an admin"
		}
		parts = append(parts, m.User+" is now "+role)
	}
	return strings.Join(parts, "; ")
}

func describeSettings(s client.GroupSettings, pastVisible bool) string {
	text := "it is called #" + string(plain.Name(s.Name))
	if s.WhoMaySend == client.AdminsOnly {
		text += "; only admins send"
	}
	if s.WhoMayAdd == client.AdminsOnly {
		text += "; only admins add members"
	}
	if pastVisible {
		text += "; members can read the messages from before they joined"
	}
	return text
}
