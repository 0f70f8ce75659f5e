package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// HistoryPage is a part of a group's history.
type HistoryPage struct {
	// Events are *Message (in a channel: *Post) and *GroupEvent values in the group's order.
	// Their Seq is 0. A page before the end may be empty, if all of its entries have expired.
	Events []Event
	// Next is the after of the next page.
	Next uint64
	// End is true if the group had no later entry.
	End bool
}

// GroupHistory returns the messages and events of a group that follow the order after,
// this device's own included. The history begins with the event that added the user,
// and lacks what has expired. A limit of 0 leaves the page size to the server. Reading
// it acknowledges nothing, and does not affect what Next and Receive deliver. It sets no
// Protection: a program that encrypts should use History.
func (c *Client) GroupHistory(ctx context.Context, group string, after uint64, limit int) (HistoryPage, error) {
	below := fmt.Sprintf("/messages?after=%d", after)
	if limit != 0 {
		below += fmt.Sprintf("&limit=%d", limit)
	}
	var out struct {
		Messages []json.RawMessage `json:"messages"`
		Next     uint64            `json:"next,string"`
		End      bool              `json:"end"`
	}
	if err := c.groupCall(ctx, "group history", http.MethodGet, group, below, nil, &out); err != nil {
		return HistoryPage{}, err
	}
	events, err := parseFrames(out.Messages)
	return HistoryPage{Events: events, Next: out.Next, End: out.End}, wrap("group history", err)
}

// GroupReceipts lists the current members who have received a message, and those of
// them who have read it.
type GroupReceipts struct {
	Delivered []string `json:"delivered"`
	Read      []string `json:"read"`
}

// GroupReceipts returns who has received and read one of this user's messages, given by
// its order. For any other order it returns ErrNotFound.
func (c *Client) GroupReceipts(ctx context.Context, group string, order uint64) (GroupReceipts, error) {
	var out GroupReceipts
	err := c.groupCall(ctx, "group receipts", http.MethodGet, group, fmt.Sprintf("/receipts?order=%d", order), nil, &out)
	return out, err
}
