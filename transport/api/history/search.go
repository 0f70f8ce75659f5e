package history

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"unicode/utf8"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/words"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/messages"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// searchWeight is the least that a search costs in the device's rate limit.
const searchWeight = 8

// searchCursor says where a search continues. Direct chats are searched in parts, by name, and the
// first part includes the groups. This part follows After, and ends with Until unless it is the last.
type searchCursor struct {
	place
	After string `json:"a,omitempty"`
	Until string `json:"u,omitempty"`
}

func (at searchCursor) text(conversation string) string {
	b, _ := json.Marshal(at) // it has only strings and numbers
	return encodeCursor(conversation, b)
}

func (at *searchCursor) parse(conversation, text string) bool {
	b, err := base64.RawURLEncoding.DecodeString(text)
	return err == nil && len(b) > crc32.Size && json.Unmarshal(b[:len(b)-crc32.Size], at) == nil && at.text(conversation) == text && at.Time > 0
}

// getSearch: GET /v1/search.
func getSearch(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	s := &search{call: c, limit: limits.HistoryPage, cursor: searchCursor{place: newest}}
	if f := s.readQuery(); f != nil {
		return rest.Reply{}, f
	}
	if f := s.run(); f != nil {
		return rest.Reply{}, f
	}
	hits, next := s.page()
	if foundNothing := len(hits) == 0 && next == nil && s.cursor.place == newest; foundNothing {
		switch encrypted, f := s.isEncrypted(); {
		case f != nil:
			return rest.Reply{}, f
		case encrypted: // its plaintext from before the encryption has been searched; the web app looks for "is encrypted"
			return rest.Reply{}, rest.Invalid("conversation", "is encrypted, so the server cannot search it; search on the device")
		}
	}

	entries := make([]*storepb.Entry, len(hits))
	for i, h := range hits {
		entries[i] = h.entry
	}
	var before string
	if next != nil {
		before = next.text(s.only)
	}
	return pageReply(c, entries, before, "")
}

func (s *search) readQuery() *nodepb.Fault {
	var before *string
	f := rest.ReadQuery(s.call.R.URL, rest.Parameters{
		"q": func(name, value string) *nodepb.Fault {
			if len(value) > limits.SearchQuery || !utf8.ValidString(value) {
				return rest.Invalid(name, fmt.Sprintf("must have at most %d bytes, in UTF-8", limits.SearchQuery))
			}
			s.words = words.Of(value)
			return nil
		},
		"conversation": func(name, value string) (f *nodepb.Fault) {
			s.call.R.SetPathValue(name, rest.RestorePlus(value))
			s.only, f = messages.PathPeer(s.call)
			return f
		},
		"before": func(_, value string) *nodepb.Fault {
			before = &value
			return nil
		},
		"limit": rest.LimitParameter(&s.limit, limits.PageEntries),
	})
	switch {
	case f != nil:
		return f
	case len(s.words) == 0 || len(s.words) > limits.SearchWords:
		return rest.Invalid("q", fmt.Sprintf("must have 1 to %d words", limits.SearchWords))
	case !s.call.History():
		return historyOff()
	case before != nil && !s.cursor.parse(s.only, *before):
		return rest.Invalid("before", "must be a cursor from an earlier page of this search")
	}
	return nil
}

// ListChats returns a part of the conversations that the caller may have a history of.
func ListChats(c *rest.Call, after string) (*nodepb.ChatList, *nodepb.Fault) {
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_ListChats{ListChats: &nodepb.ListChats{After: after}}
	list, f := rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetChats)
	return list, c.AboutCaller(f)
}
