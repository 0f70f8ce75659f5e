package chat

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

// richBody decodes a payload other than text. It reports false if the payload is malformed
// or unknown.
func richBody(kind client.Kind, payload []byte, replyTo string) (talk.Body, bool) {
	content, err := (&client.Message{Kind: kind, Payload: payload, ReplyTo: replyTo}).Content()
	if err != nil {
		return talk.Body{}, false
	}
	b := talk.Body{Kind: kinds[kind], ReplyTo: replyTo}
	switch c := content.GetBody().(type) {
	case *contentpb.Content_Text:
		b.Text = plain.Clean(c.Text)
	case *contentpb.Content_Media:
		m := c.Media
		b.Label, b.Text = list(m.GetName(), fileSize(m.GetSize())), plain.Clean(m.GetCaption())
		m.Caption, m.Thumbnail = "", nil // the history keeps only what a download needs
		pointer, err := client.ContentDraft(client.Conversation{}, client.KindDocument, content)
		if err != nil {
			return talk.Body{}, false
		}
		b.File = string(pointer.Payload)
	case *contentpb.Content_Location:
		l := c.Location
		b.Label, b.Text = plain.Text(fmt.Sprintf("%.5f, %.5f", l.GetLatitude(), l.GetLongitude())), list(l.GetName(), l.GetAddress())
		if l.GetAccuracyMeters() > 0 {
			b.Label += plain.Text(fmt.Sprintf(", within %d m", l.GetAccuracyMeters()))
		}
	case *contentpb.Content_Contact:
		user := c.Contact.GetUser()
		if user != "" {
			user = "@" + user
		}
		b.Text = list(slices.Concat([]string{c.Contact.GetName(), user}, c.Contact.GetPhones(), c.Contact.GetEmails())...)
	case *contentpb.Content_Custom:
		b.Label, b.Text = plain.Name(c.Custom.GetType()), plain.Clean(c.Custom.GetText())
	case *contentpb.Content_Reaction:
		b.Kind, b.Text = talk.KindReaction, plain.Name(c.Reaction.GetEmoji())
	case *contentpb.Content_Edit:
		b.Kind, b.Label, b.Text = talk.KindEdit, plain.Name(c.Edit.GetCustom().GetType()), plain.Clean(c.Edit.GetText())
	case *contentpb.Content_Delete:
		b.Kind = talk.KindDeletion
	case *contentpb.Content_Timer:
		b = talk.TimerBody(c.Timer.GetSeconds())
	}
	if content.GetForwarded() && kind != client.KindControl {
		b.Label = list(string(b.Label), "forwarded")
	}
	return b, true
}

// list joins untrusted fields on one line. Each is cleaned alone, so that an unfinished
// escape sequence cannot hide the next.
func list(fields ...string) plain.Text {
	var parts []string
	for _, f := range fields {
		if t := plain.Clean(f).OneLine(); t != "" {
			parts = append(parts, string(t))
		}
	}
	return plain.Text(strings.Join(parts, ", "))
}

func fileSize(n uint64) string {
	switch {
	case n < 1<<10:
		return count(int(n), "byte")
	case n < 1<<20:
		return fmt.Sprintf("%d KB", (n+1<<9)>>10)
	default:
		return fmt.Sprintf("%.1f MB", float64(n)/(1<<20))
	}
}

// actOn runs a command that takes a message.
func (d *controller) actOn(c talk.Command, now time.Time) ([]talk.Effect, error) {
	if c.Number == 0 && (c.Name == "edit" || c.Name == "delete") && d.uploadingTo(d.model.Open) {
		return nil, fmt.Errorf("your last file is not sent yet; wait or /cancel it, or give a number, as in /%s #3", c.Name)
	}
	l, err := d.model.Target(c)
	if err != nil {
		return nil, err
	}
	to, text := conversation(d.model.Open), strings.ToValidUTF8(c.Text, "\uFFFD")
	var draft client.Draft
	switch c.Name {
	case "save":
		return nil, d.download(l, c.Text)
	case "resend":
		return d.resend(l, c.Text == "new", now)
	case "reply":
		draft = client.Draft{To: to, Kind: client.KindText, Payload: []byte(text), ReplyTo: l.ID}
	case "edit":
		draft, err = client.EditDraft(to, l.ID, text)
	case "delete":
		// A queued encrypted deletion removes the server's copy only later, maybe in the next run.
		if s := d.sdk.Status(); l.From != d.model.Me || l.Body.Protection != "" && s.History && s.State == client.StateOnline {
			d.remove(l)
			return nil, nil
		}
		draft, err = client.DeleteDraft(to, l.ID)
	default:
		if draft, err = client.ReactionDraft(to, l.ID, text); errors.Is(err, client.ErrBadContent) {
			err = errors.New("a reaction is one emoji, of at most 64 bytes")
		}
	}
	if err != nil {
		return nil, err
	}
	return d.compose(draft, strings.TrimSpace(fmt.Sprintf("/%s #%d %s", c.Name, l.Number, text)), now)
}

// compose is say for a draft. typed is the command that made it.
func (d *controller) compose(draft client.Draft, typed string, now time.Time) (shown []talk.Effect, err error) {
	if draft.ID, err = d.newMessageID(len(draft.Payload)); err != nil {
		return nil, err
	}
	shown, err = d.perform(d.model.Compose(composed(draft, typed, now)))
	if err = d.checkQueued(draft.To.String(), draft.ID, err); err != nil {
		return nil, err
	}
	return shown, nil
}

func composed(m client.Draft, typed string, at time.Time) talk.Composed {
	return talk.Composed{Conversation: m.To.String(), ID: m.ID, Typed: typed, At: at,
		Body: body(m.Kind, m.Payload, m.ReplyTo), Kind: uint8(m.Kind), Payload: m.Payload}
}
