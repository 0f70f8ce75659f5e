package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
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

// InboxItem is a line of the conversation list with the details of its user or group. Those that
// the user may not see are empty.
type InboxItem struct {
	ConversationSummary
	Name string
	// Picture is a user's picture or a group's icon.
	Picture string
	Data    Data
	// Receipt is nil if the user has had none.
	Receipt *ListedReceipt
}

// ListedReceipt is what the last Receipt said of the user's own messages, from which a new device
// learns their ticks. Ignore the part of Undelivered that the device already knows as delivered.
type ListedReceipt struct {
	DeliveredUpTo, ReadUpTo uint64
	Undelivered             []OrderRange
}

// Inbox is the conversation list with details.
type Inbox struct {
	Conversations []InboxItem
	// UnreadTotal counts the unread messages of all conversations, muted ones too, whatever the options.
	UnreadTotal int
}

// InboxOptions choose the conversations of an Inbox. The zero value chooses all.
type InboxOptions struct {
	// Unread leaves out the conversations without unread messages.
	Unread bool
	// Limit, unless it is 0, is the most conversations to return.
	Limit int
}

// Conversations returns the user's direct chats and groups, newest first. The list is the same
// on all devices.
func (c *Client) Conversations(ctx context.Context) ([]ConversationSummary, error) {
	inbox, err := c.readConversations(ctx, "conversations", url.Values{}, 0)
	var list []ConversationSummary
	for _, item := range inbox.Conversations {
		list = append(list, item.ConversationSummary)
	}
	return list, err
}

// Inbox is Conversations with each one's name, picture, data and receipt, and the total of unread messages.
func (c *Client) Inbox(ctx context.Context, o InboxOptions) (Inbox, error) {
	const perRequest = 256
	if o.Limit < 0 {
		return Inbox{}, fmt.Errorf("client: inbox: %w: the limit is negative", ErrInvalidArgument)
	}
	query := url.Values{"details": {"true"}, "unread": {strconv.FormatBool(o.Unread)}}
	if o.Limit > 0 {
		query.Set("limit", strconv.Itoa(min(o.Limit, perRequest)))
	}
	return c.readConversations(ctx, "inbox", query, o.Limit)
}

type conversationsJSON struct {
	page
	UnreadTotal   int `json:"unreadTotal"`
	Conversations []struct {
		Conversation Conversation       `json:"conversation"`
		Time         Time               `json:"time,string"`
		Unread       int                `json:"unread"`
		Order        uint64             `json:"order,string"`
		Muted        bool               `json:"muted"`
		MutedUntil   time.Time          `json:"mutedUntil"`
		Last         json.RawMessage    `json:"last"`
		Name         string             `json:"name"`
		Picture      string             `json:"picture"`
		Data         Data               `json:"data"`
		Receipt      *listedReceiptJSON `json:"receipt"`
	} `json:"conversations"`
}

type listedReceiptJSON struct {
	DeliveredUpTo uint64 `json:"deliveredUpTo,string"`
	ReadUpTo      uint64 `json:"readUpTo,string"`
	Undelivered   []struct {
		First uint64 `json:"first,string"`
		Last  uint64 `json:"last,string"`
	} `json:"undelivered"`
}

func (j *listedReceiptJSON) receipt() *ListedReceipt {
	if j == nil {
		return nil
	}
	r := &ListedReceipt{DeliveredUpTo: j.DeliveredUpTo, ReadUpTo: j.ReadUpTo}
	for _, u := range j.Undelivered {
		r.Undelivered = append(r.Undelivered, OrderRange(u))
	}
	return r
}

// readConversations reads the list to its end, or until it has limit items if that is not 0.
// A conversation that gets a message moves ahead of the pages that are still to come, so a long
// list's beginning is read again.
func (c *Client) readConversations(ctx context.Context, what string, query url.Values, limit int) (Inbox, error) {
	all, pages, err := c.readConversationPages(ctx, what, query, limit, func(InboxItem) bool { return false })
	if err != nil || pages == 1 || len(all.Conversations) == 0 {
		return all, err
	}

	newest := all.Conversations[0].Time
	inbox, _, err := c.readConversationPages(ctx, what, query, limit, func(item InboxItem) bool { return item.Time <= newest })
	if err != nil {
		return Inbox{}, err
	}
	readAgain := map[Conversation]bool{}
	for _, item := range inbox.Conversations {
		readAgain[item.Conversation] = true
	}
	for _, item := range all.Conversations {
		if !readAgain[item.Conversation] && (limit == 0 || len(inbox.Conversations) < limit) {
			inbox.Conversations = append(inbox.Conversations, item)
		}
	}
	return inbox, nil
}

// readConversationPages also stops after a page that has an item which is old enough.
func (c *Client) readConversationPages(
	ctx context.Context, what string, query url.Values, limit int, isOldEnough func(InboxItem) bool,
) (inbox Inbox, pages int, err error) {
	err = c.readPages(ctx, func(after string) (page, error) {
		pages++
		path := "/v1/conversations" + after
		if len(query) > 0 {
			path = "/v1/conversations?" + query.Encode() + strings.Replace(after, "?", "&", 1)
		}
		var out conversationsJSON
		if err := c.call(ctx, what, http.MethodGet, path, nil, &out); err != nil {
			return page{}, err
		}

		inbox.UnreadTotal = out.UnreadTotal
		for _, s := range out.Conversations {
			last, err := c.lastOf(ctx, s.Last)
			if err != nil {
				return page{}, wrap(what, err)
			}
			summary := ConversationSummary{
				Conversation: s.Conversation, Time: s.Time, Unread: s.Unread, Order: s.Order, Muted: s.Muted, MutedUntil: s.MutedUntil, Last: last,
			}
			item := InboxItem{summary, s.Name, s.Picture, s.Data, s.Receipt.receipt()}
			inbox.Conversations = append(inbox.Conversations, item)
			out.End = out.End || isOldEnough(item)
			if len(inbox.Conversations) == limit {
				return page{End: true}, nil
			}
		}
		return out.page, nil
	})
	if err != nil {
		return Inbox{}, 0, err
	}
	return inbox, pages, nil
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
