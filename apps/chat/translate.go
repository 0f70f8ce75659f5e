package chat

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// kinds of messages that are not text, as they are shown.
var kinds = map[client.Kind]string{
	client.KindImage: "image", client.KindVideo: "video", client.KindAudio: "audio", client.KindDocument: "document",
	client.KindLocation: "location", client.KindContact: "contact", client.KindStatus: "status",
	client.KindEncrypted: "encrypted message", client.KindControl: "change of a message", client.KindCustom: talk.KindCustom,
}

// translate converts an SDK event to a talk.Event, or nil if the chat does not show
// it. Text from other users is sanitized here.
func translate(e client.Event, now time.Time) talk.Event {
	switch e := e.(type) {
	case *client.Message:
		if isKeyTraffic(e) {
			return nil
		}
		return arrived(e)
	case *client.Post:
		return arrived(&client.Message{Conversation: client.InGroup(e.Group), ID: e.ID, From: e.From,
			Order: e.Order, Time: e.Time, Kind: e.Kind, Payload: e.Payload, ReplyTo: e.ReplyTo, Mentions: e.Mentions, RemovedBy: e.RemovedBy, Lifetime: e.Lifetime})
	case *client.GroupEvent:
		return eventLine(e)
	case *client.Receipt:
		return talk.Receipt{Conversation: e.Conversation.String(), By: e.By, Delivered: e.DeliveredUpTo, ReadUpTo: e.ReadUpTo, Undelivered: ranges(e.Undelivered)}
	case *client.Settled:
		s := talk.Settled{Conversation: e.To.String(), ID: e.ID, Order: e.Sent.Order, Time: uint64(e.Sent.Time)}
		if e.Err != nil {
			s.Refusal = explainRefusal(e.Err, e.To)
		} else if e.Sent.Encrypted {
			s.Protection, s.Lifetime = talk.Encrypted, lifetimeOf(e.Sent.Lifetime)
		} else if r := e.Sent.Rewritten; r != nil {
			b := body(r.Kind, r.Payload, r.ReplyTo)
			s.Rewritten = &b
		}
		return s
	case *client.Readability:
		return talk.Readability{Conversation: e.Conversation.String(), ID: e.ID, Users: e.Users, Readable: e.Readable}
	case *client.ReadersAdded:
		return readersNote(e, now)
	case *client.Delayed:
		return talk.Delayed{Conversation: e.To.String(), ID: e.ID, Why: explain(e.Err), RetryAt: e.RetryAt}
	case *client.Presence:
		return talk.Presence{User: e.User, Online: e.Online, LastSeen: e.LastSeen}
	case *client.Typing:
		return talk.Typing{Conversation: e.Conversation.String(), From: e.From.User, On: e.On, ID: e.ID, Draft: plain.Clean(e.Draft), At: now}
	case *client.Drained:
		return talk.Drained{}
	case *client.StateChanged:
		if e.State == client.StateStopped {
			return nil // Receive ends with the reason
		}
		return talk.LinkChanged{Link: link(e.Status)}
	default:
		return nil
	}
}

func listed(item client.InboxItem) talk.Listed {
	peer := item.Conversation.String()
	e := talk.Listed{Conversation: peer, At: item.Time.Wall(), Unread: item.Unread, Order: item.Order}
	if r := item.Receipt; r != nil {
		e.Receipt = talk.Receipt{Conversation: peer, By: peer, Delivered: r.DeliveredUpTo, ReadUpTo: r.ReadUpTo, Undelivered: ranges(r.Undelivered)}
	}
	return e
}

func ranges(orders []client.OrderRange) (out []talk.Range) {
	for _, r := range orders {
		out = append(out, talk.Range(r))
	}
	return out
}

// isKeyTraffic reports whether a device without encryption has got what the SDKs' encryption sends
// by itself: another device's key, or a hint that devices have changed.
func isKeyTraffic(m *client.Message) bool {
	const filler, hint = "\xe2\xee\x04", "\xe2\xee\x06"
	return m.Kind == client.KindControl && (string(m.Payload) == filler || string(m.Payload) == hint)
}

func arrived(m *client.Message) talk.Arrived {
	b := talk.Body{Kind: "message that this device cannot decrypt"}
	if m.Protection != client.Unreadable {
		b = body(m.Kind, m.Payload, m.ReplyTo)
	}
	b.Protection, b.Mentions, b.Lifetime = talk.Protection(m.Protection), strings.Join(m.Mentions, " "), lifetimeOf(m.Lifetime)
	if b.RemovedBy = plain.Name(m.RemovedBy); m.RemovedBy == "*" {
		b.RemovedBy = "the server"
	}
	b.ByAdmin = b.Kind == talk.KindDeletion && m.Protection == client.Encrypted && m.RemovedBy != ""
	return talk.Arrived{Conversation: m.Conversation.String(), ID: m.ID, From: m.From.User, Device: m.From.Device,
		Order: m.Order, Time: uint64(m.Time), Body: b}
}

func body(kind client.Kind, payload []byte, replyTo string) talk.Body {
	switch name, other := kinds[kind]; {
	case other:
		if b, ok := richBody(kind, payload, replyTo); ok {
			return b
		}
		return talk.Body{Kind: name, Size: len(payload)}
	case kind != client.KindText:
		return talk.Body{Kind: "message of a newer kind", Size: len(payload)}
	case !utf8.Valid(payload):
		return talk.Body{Kind: "text that is not UTF-8", Size: len(payload)}
	default:
		return talk.Body{Text: plain.Clean(string(payload)), ReplyTo: replyTo}
	}
}

func link(s client.Status) talk.Link {
	switch s.State {
	case client.StateOnline:
		return talk.Link{State: talk.CatchingUp}
	case client.StateWaiting:
		return talk.Link{State: talk.Offline, Why: explain(s.Err), RetryAt: s.RetryAt}
	default:
		return talk.Link{State: talk.Connecting, Why: explain(s.Err)}
	}
}

// over returns the link state of a client that has stopped permanently.
func over(err error) talk.LinkChanged {
	return talk.LinkChanged{Link: talk.Link{State: talk.Refused, Why: explain(err), Advice: advice(err)}}
}
