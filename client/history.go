package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// HistoryQuery chooses a page. The zero value is the newest one.
type HistoryQuery struct {
	// Before and After are cursors of a MessagePage, and Around is a message's id. Set at most one.
	Before, After, Around string
	// Limit counts messages, without their edits and reactions; 0 leaves it to the server.
	Limit int
}

// MessagePage is a part of the history that the server keeps.
//
// It is the server's word. With Config.Encrypt, an encrypted message is Unreadable here, and plaintext in
// an encrypted conversation is Downgraded. Neither may replace or change a message that the program has.
type MessagePage struct {
	// Events are *Message, *Post and *GroupEvent values, whose Seq is 0. Next and Receive may deliver
	// the same messages, so merge them by sender and id.
	Events []Event
	// Before and After continue in each direction, and are empty at its end. A page may be empty before that.
	Before, After string
}

// History returns a page of a conversation, oldest first. Edits and reactions follow their targets.
// For a direct conversation it needs Status.History.
func (c *Client) History(ctx context.Context, conv Conversation, q HistoryQuery) (MessagePage, error) {
	if err := conv.check("conversation"); err != nil {
		return MessagePage{}, wrap("history", err)
	}
	return c.messagePage(ctx, "history", messagesPath(conv), q.Limit, url.Values{"before": {q.Before}, "after": {q.After}, "around": {q.Around}})
}

// SearchQuery is a search in the user's history. Only Text is needed.
type SearchQuery struct {
	// Text has the words that must all occur.
	Text string
	// In limits the search to one conversation.
	In Conversation
	// Before is that of the previous page.
	Before string
	Limit  int
}

// Search returns the messages that match, newest first, with their latest text. Each call reads a
// bounded part of the history, so repeat it while Before is set. It does not find encrypted messages.
func (c *Client) Search(ctx context.Context, q SearchQuery) (MessagePage, error) {
	return c.messagePage(ctx, "search", "/v1/search", q.Limit, url.Values{"q": {q.Text}, "conversation": {q.In.String()}, "before": {q.Before}})
}

func messagesPath(conv Conversation) string {
	return "/v1/conversations/" + segment(conv.String()) + "/messages"
}

func (c *Client) messagePage(ctx context.Context, what, path string, limit int, query url.Values) (MessagePage, error) {
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	var out struct {
		Messages      []json.RawMessage
		Before, After string
	}
	if err := c.retry(ctx, func() error { return c.call(ctx, what, http.MethodGet, path+"?"+query.Encode(), nil, &out) }); err != nil {
		return MessagePage{}, err
	}
	events, err := parseFrames(out.Messages)
	if err == nil {
		events, err = c.judge(ctx, events, true)
	}
	if err != nil {
		return MessagePage{}, wrap(what, err)
	}
	return MessagePage{Events: events, Before: out.Before, After: out.After}, nil
}

func parseFrames(frames []json.RawMessage) (events []Event, err error) {
	for _, raw := range frames {
		f := &clientpb.ServerFrame{}
		if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(raw, f); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		switch b := f.GetBody().(type) { // a newer server may have other frames
		case *clientpb.ServerFrame_Deliver:
			events = append(events, eventOf(b.Deliver))
		case *clientpb.ServerFrame_Post:
			events = append(events, postOf(b.Post))
		case *clientpb.ServerFrame_GroupEvent:
			events = append(events, groupEventOf(b.GroupEvent))
		}
	}
	return events, nil
}

// judge sets the protection of messages from the server's history, and drops those that a program must
// not act on. With lookUp, it first asks for the keys of users that the device has not met.
func (c *Client) judge(ctx context.Context, events []Event, lookUp bool) (kept []Event, err error) {
	if c.cipher == nil {
		return events, nil
	}
	if lookUp {
		err = c.withCipher(ctx, func(m *e2ee.Machine) (wait bool, _ error) {
			for _, e := range events {
				if message, ok := e.(*Message); ok && !m.Knows(e2ee.Conversation(message.Conversation)) {
					wait = true
				}
			}
			return wait, nil
		})
	}
	if err == nil {
		_, err = c.request(ctx, request{inspect: func(*core.Machine) {
			kept = slices.DeleteFunc(events, func(e Event) bool { return !c.cipher.admit(e) })
		}})
	}
	return kept, err
}

// admit is judge for one event. It reports whether the event stays.
func (c *cipher) admit(e Event) bool {
	if c.machine == nil { // the device is new, and knows no encrypted conversation
		return true
	}
	switch e := e.(type) {
	case *Post: // it has no protection, and only a channel has posts
		return !c.machine.IsEncrypted(e2ee.Conversation{Group: e.Group})
	case *Message:
		p := c.machine.Judge(e2ee.Incoming{From: e2ee.Address(e.From), Conversation: e2ee.Conversation(e.Conversation), Kind: int32(e.Kind), Payload: e.Payload})
		if e.Protection = protection(p); p == e2ee.Unreadable {
			e.ReplyTo, e.Payload, e.Mentions = "", nil, nil
		}
		return p != ""
	}
	return true
}

// ClearHistory deletes the user's own history of a conversation from the server. Others keep theirs,
// and so do the user's devices. ForgetConversation does the same for the vault.
func (c *Client) ClearHistory(ctx context.Context, conv Conversation) error {
	if err := conv.check("conversation"); err != nil {
		return wrap("clear history", err)
	}
	return c.call(ctx, "clear history", http.MethodDelete, messagesPath(conv), nil, nil)
}

// RemoveMessage removes a message for everyone. It is for the author, and for a group's admins. Devices
// get a deletion. In an encrypted conversation this device sends that itself, and so does not get it.
func (c *Client) RemoveMessage(ctx context.Context, conv Conversation, id string) error {
	deletion, err := DeleteDraft(conv, id)
	if err != nil {
		return err
	}
	encrypted, err := c.IsEncrypted(ctx, conv)
	if err != nil {
		return err
	}
	err = c.call(ctx, "remove message", http.MethodDelete, messagesPath(conv)+"/"+segment(id), nil, nil)
	_, _ = c.request(c.ctx, request{onLoop: (*loop).requestPurge}) // it fails only after Close
	// Devices may have a message that the server no longer has.
	if !encrypted || err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrFailedPrecondition) {
		return err
	}
	if _, err := c.Send(ctx, deletion); err != nil {
		return err
	}
	return c.ForgetMessages(ctx, conv, id)
}

// Export writes a zip file of all that the server holds about the user. After an error, w may hold a part of it.
func (c *Client) Export(ctx context.Context, w io.Writer) error {
	return wrap("export", c.transfer(ctx, func(ctx context.Context, a *attempt) error {
		resp, err := a.do(ctx, http.MethodGet, "/v1/export", nil, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		for ; err == nil; a.moved() {
			_, err = io.CopyN(w, resp.Body, 32<<10)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}))
}
