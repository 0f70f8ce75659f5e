package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// ConversationSummary is one line of the user's conversation list.
type ConversationSummary struct {
	Conversation Conversation
	// Time is that of the last message in either direction.
	Time Time
	// Unread counts the messages of others that no device has marked as read. Marking Order
	// as read makes it 0.
	Unread int
	Order  uint64
	// Muted conversations cause no push notifications. MutedUntil is zero if the mute has no end.
	Muted      bool
	MutedUntil time.Time
	// Last is the newest message with its latest text, as in a MessagePage. It is nil without history.
	Last Event
}

// Conversations returns the user's direct chats and groups, newest first. The list is the same
// on all devices.
func (c *Client) Conversations(ctx context.Context) ([]ConversationSummary, error) {
	var list []ConversationSummary
	err := c.readPages(ctx, func(query string) (page, error) {
		var out struct {
			page
			Conversations []struct {
				Conversation Conversation    `json:"conversation"`
				Time         Time            `json:"time,string"`
				Unread       int             `json:"unread"`
				Order        uint64          `json:"order,string"`
				Muted        bool            `json:"muted"`
				MutedUntil   time.Time       `json:"mutedUntil"`
				Last         json.RawMessage `json:"last"`
			} `json:"conversations"`
		}
		err := c.call(ctx, "conversations", http.MethodGet, "/v1/conversations"+query, nil, &out)
		for _, s := range out.Conversations {
			last, err := c.lastOf(ctx, s.Last)
			if err != nil {
				return page{}, wrap("conversations", err)
			}
			list = append(list, ConversationSummary{
				Conversation: s.Conversation, Time: s.Time, Unread: s.Unread, Order: s.Order, Muted: s.Muted, MutedUntil: s.MutedUntil, Last: last,
			})
		}
		return out.page, err
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

func (c *Client) lastOf(ctx context.Context, frame json.RawMessage) (Event, error) {
	if frame == nil {
		return nil, nil
	}
	events, err := parseFrames([]json.RawMessage{frame})
	if err == nil {
		events, err = c.judge(ctx, events, false)
	}
	if len(events) == 0 {
		return nil, err
	}
	return events[0], nil
}

// Dismiss takes unread messages that were deleted or have disappeared out of the unread count and
// the badge. Unlike Read, it leaves earlier messages unread and sends no receipt.
func (c *Client) Dismiss(ctx context.Context, conv Conversation, orders ...uint64) error {
	const perRequest = 256
	if err := conv.check("conversation"); err != nil {
		return fmt.Errorf("client: dismiss: %w", err)
	}
	for part := range slices.Chunk(orders, perRequest) {
		var texts []string
		for _, order := range part {
			texts = append(texts, strconv.FormatUint(order, 10))
		}
		if err := c.call(ctx, "dismiss", http.MethodPost, "/v1/conversations/"+segment(conv.String())+"/dismiss", map[string]any{"orders": texts}, nil); err != nil {
			return err
		}
	}
	return nil
}

// Mute stops the push notifications of a conversation on all devices, until the given time or,
// if that is zero, until Unmute. Its messages are still delivered.
func (c *Client) Mute(ctx context.Context, conv Conversation, until time.Time) error {
	in := map[string]any{}
	if !until.IsZero() {
		in["until"] = until.UTC().Format(time.RFC3339Nano)
	}
	return c.muteCall(ctx, "mute", http.MethodPut, conv, in)
}

// Unmute ends a mute.
func (c *Client) Unmute(ctx context.Context, conv Conversation) error {
	return c.muteCall(ctx, "unmute", http.MethodDelete, conv, nil)
}

func (c *Client) muteCall(ctx context.Context, what, method string, conv Conversation, in any) error {
	if err := conv.check("conversation"); err != nil {
		return fmt.Errorf("client: %s: %w", what, err)
	}
	return c.call(ctx, what, method, "/v1/conversations/"+segment(conv.String())+"/mute", in, nil)
}

// Ring is Signal for the offer of a call: it also sends a push notification to the user's devices
// that are not connected. Repeat it every few seconds until the call is answered, because a
// device that wakes up gets only later signals.
func (c *Client) Ring(ctx context.Context, to Conversation, b []byte) error {
	if err := to.check("signalTo.to"); err != nil {
		return fmt.Errorf("client: ring: %w", err)
	}
	return c.signal(ctx, "ring", to, b, true)
}
