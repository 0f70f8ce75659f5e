package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// moderation has the commands for reports, bans and the server's rules.
type moderation struct{ d *controller }

// hiddenCommands returns the commands that are of no use under the rules.
func hiddenCommands(cannot client.Rules) []string {
	hidden := []string{"plaintext"}
	if cannot.Encrypt {
		hidden = []string{"approve", "share", "verify", "accept", "reset", "recovery"}
	}
	if cannot.CreateGroups {
		hidden = append(hidden, "group", "channel")
	}
	if cannot.EditProfile {
		hidden = append(hidden, "name")
	}
	return hidden
}

// parseReport parses "@bob #3 #4 spam and block". Without @bob, the user is the author of the
// messages, or else the open conversation's peer.
func parseReport(m *talk.Model, text string) (r client.Report, block bool, err error) {
	text, block = strings.CutSuffix(" "+text, " and block")
	words := strings.Fields(text)
	if len(words) > 0 && strings.HasPrefix(words[0], "@") {
		r.User, words = words[0][1:], words[1:]
	}
	for ; len(words) > 0 && strings.HasPrefix(words[0], "#"); words = words[1:] {
		n, err := strconv.Atoi(strings.TrimSuffix(words[0][1:], ","))
		if err != nil || n <= 0 {
			return r, false, fmt.Errorf("there is no message %s", words[0])
		}
		l, err := m.Target(talk.Command{Name: "report", Number: n})
		if err != nil {
			return r, false, err
		}
		if r.User = cmp.Or(r.User, l.From); l.From != r.User {
			return r, false, fmt.Errorf("message #%d is not from %s", n, r.User)
		}
		r.Messages = append(r.Messages, quoteOf(l))
	}
	r.User, r.Reason = cmp.Or(r.User, m.Open), strings.Join(words, " ")
	if talk.CheckUser(r.User) != nil || r.User == m.Me || r.Reason == "" {
		return r, false, errors.New("/report needs another user or their messages, and a reason, as in /report @bob spam, or /report #3 #4 spam and block")
	}
	if len(r.Messages) > 0 || r.User == m.Open {
		r.Conversation = conversation(m.Open)
	}
	return r, block, nil
}

// quoteOf returns a line as a report's message. The history keeps what was shown, and not the payload. That
// is enough to restore a file's, so that the server can compare it with its own copy.
func quoteOf(l *talk.Line) *client.Message {
	for kind, name := range kinds {
		if name != l.Body.Kind {
			continue
		}
		if content, _ := (&client.Message{Kind: kind, Payload: []byte(l.Body.File)}).Content(); content.GetMedia() != nil {
			content.GetMedia().Caption = string(l.Body.Text)
			if draft, err := client.ContentDraft(client.Conversation{}, kind, content); err == nil {
				return &client.Message{ID: l.ID, Kind: kind, Payload: draft.Payload}
			}
		}
	}
	return &client.Message{ID: l.ID, Payload: []byte(strings.TrimSpace(string(l.Body.Display()) + " " + l.Body.File))}
}

func (m moderation) report(text string) error {
	r, block, err := parseReport(m.d.model, text)
	if err != nil {
		return err
	}
	m.d.startGroupCall(func(ctx context.Context) (result groupResult) {
		if block { // first, so that a refused report still protects the user
			if result = confirmed(m.d.sdk.Block(ctx, r.User), "blocked "+r.User); result.err != nil {
				return result
			}
		}
		if _, result.err = m.d.sdk.Report(ctx, r); result.err == nil {
			result.rows = append(result.rows, fmt.Sprintf("reported %s to the server's operator, with %s", r.User, count(len(r.Messages), "message")))
		}
		return result
	})
	return nil
}

func (m moderation) whoMayAdd(who string) error {
	privacy := client.Privacy(strings.ToUpper(who))
	if !slices.Contains([]client.Privacy{client.Everyone, client.Contacts, client.Nobody}, privacy) {
		return errors.New("/addme needs one of everyone, contacts and nobody")
	}
	m.d.startGroupCall(func(ctx context.Context) groupResult {
		_, err := m.d.sdk.UpdateProfile(ctx, client.ProfileChange{WhoMayAdd: &privacy})
		return confirmed(err, who+" may add you to groups")
	})
	return nil
}

func (m moderation) allowPlaintext() error {
	peer := m.d.model.Open
	if m.d.uploadingTo(peer) { // its message is made afterwards, so the SDK would take it for a new one
		return errors.New("/plaintext would expose the file that you are sending here; wait until it is refused, or /cancel it")
	}
	if peer == "" || !m.d.sdk.Status().Cannot.Encrypt {
		return errors.New("/plaintext needs an open conversation, on a server that forbids encryption")
	}
	m.d.startGroupCall(func(ctx context.Context) groupResult {
		err := m.d.sdk.AllowPlaintext(ctx, conversation(peer))
		if err == nil {
			m.d.deliver(ctx, update{event: talk.LockChanged{Conversation: peer, Lock: talk.Unlocked, Agreed: true}})
		}
		return confirmed(err, "the server can read what you write here from now on")
	})
	return nil
}

// inGroup runs off the loop.
func (m moderation) inGroup(ctx context.Context, group string, c talk.Command, now time.Time) groupResult {
	switch sdk := m.d.sdk; c.Name {
	case "ban":
		return confirmed(sdk.BanMember(ctx, group, c.To), "banned "+c.To+"; /unban "+c.To+" lifts the ban")
	case "unban":
		return confirmed(sdk.LiftBan(ctx, group, c.To), c.To+" may join again")
	case "bans":
		users, err := sdk.Bans(ctx, group)
		return confirmed(err, "banned: "+cmp.Or(strings.Join(users, ", "), "nobody"))
	case "revoke":
		if c.Text == "" {
			return groupResult{err: errors.New("/revoke needs an id that /invites shows")}
		}
		return confirmed(sdk.RevokeInvite(ctx, group, strings.TrimPrefix(c.Text, group+"/")), "that invitation no longer works")
	default:
		invites, err := sdk.Invites(ctx, group)
		rows := []string{count(len(invites), "invitation") + "; /revoke ID revokes one"}
		for _, i := range invites {
			rows = append(rows, fmt.Sprintf("%s by %s, until %s", i.ID, cmp.Or(i.By, "the server"), i.ExpiresAt.In(now.Location()).Format("2 Jan 15:04")))
		}
		return confirmed(err, rows...)
	}
}

// confirmed shows the rows only if the call has succeeded.
func confirmed(err error, rows ...string) groupResult {
	if err != nil {
		return groupResult{err: err}
	}
	return groupResult{rows: rows}
}
