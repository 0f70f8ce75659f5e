package chat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/apps/chat/talk"
)

// encodeHeader writes the first line of a history file, with the receipts as the marks of docs/reference/content.md.
func encodeHeader(events []talk.Event) ([]byte, error) {
	header := struct {
		History int     `json:"history"`
		Marks   [][]any `json:"marks,omitempty"`
	}{History: 1}
	add := func(peer, name string, order uint64) {
		if order > 0 {
			header.Marks = append(header.Marks, []any{peer, name, order})
		}
	}
	for _, e := range events {
		if r, ok := e.(talk.Receipt); ok && r.By == r.Conversation {
			for _, u := range r.Undelivered {
				add(r.Conversation, fmt.Sprint("undelivered:", u.First), u.Last)
			}
			add(r.Conversation, "delivered", r.Delivered)
			add(r.Conversation, "read", r.ReadUpTo)
		}
	}
	line, err := json.Marshal(header)
	return append(line, '\n'), err
}

// decodeReceipts returns the receipts in a history file's first line, by conversation. It skips other marks.
func decodeReceipts(file []byte) map[string]talk.Receipt {
	var header struct{ Marks []json.RawMessage }
	_ = json.NewDecoder(bytes.NewReader(file)).Decode(&header) // the messages are worth having without ticks
	receipts := map[string]talk.Receipt{}
	for _, mark := range header.Marks {
		var peer, name string
		var order uint64
		if json.Unmarshal(mark, &[]any{&peer, &name, &order}) != nil || talk.CheckPeer(peer) != nil {
			continue
		}
		r := receipts[peer]
		r.Conversation, r.By = peer, peer
		kind, detail, _ := strings.Cut(name, ":")
		switch first, err := strconv.ParseUint(detail, 10, 64); {
		case kind == "delivered":
			r.Delivered = max(r.Delivered, order)
		case kind == "read":
			r.ReadUpTo = max(r.ReadUpTo, order)
		case kind == "undelivered" && err == nil:
			r.Undelivered = append(r.Undelivered, talk.Range{First: first, Last: order})
		default:
			continue
		}
		receipts[peer] = r
	}
	return receipts
}
