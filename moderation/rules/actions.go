package rules

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/rookery-im/rookery/moderation/review"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Action is what one user does to another.
type Action uint8

// The actions.
const (
	Write      Action = iota // sends a message or a draft, or adds to a group
	Type                     // is typing, which shows no text
	Signal                   // calls, or answers a call
	See                      // reads the profile or the presence
	GetKeys                  // reads identities or claims prekeys
	GetPost                  // reads status posts
	GetProfile               // is See, except that Result.NameOnly may stand in for a refusal

	encrypt // sends ciphertext although Encrypt is in force
	control // sends a CONTROL message that may be a key of another protocol
	sdkKey  // sends what has the form of an SDK's key or repair
)

// OfTyping returns the action of typing or a draft.
func OfTyping(m *nodepb.Typing) Action {
	if m.GetDraft() != "" {
		return Write
	}
	return Type
}

// dependsOnGroups reports whether a group that both users are in can allow the action.
func (a Action) dependsOnGroups() bool {
	return slices.Contains([]Action{See, GetProfile, GetKeys, control, sdkKey}, a)
}

// ofContent tells a user's own message from what may be a key. A key is allowed in more cases.
func ofContent(m *nodepb.Send) Action {
	sealed := func(p *nodepb.TargetPayload) bool { return IsEnvelope(p.GetPayload()) }
	switch {
	case m.GetKind() != uint32(clientpb.Kind_CONTROL), changesChat(m):
		return Write
	case !slices.ContainsFunc(m.GetPayloads(), sealed):
		return control
	case m.GetPush() == uint32(clientpb.Send_NONE):
		return sdkKey
	}
	return Write // an SDK's user has sent it
}

// changesChat reports whether a CONTROL message has what no key has: a target, a file, a mention or a timer.
func changesChat(m *nodepb.Send) bool {
	timer := func(p *nodepb.TargetPayload) bool { return setsTimer(p.GetPayload()) }
	switch {
	case len(m.GetReplyTo()) > 0, len(m.GetMedia()) > 0, len(m.GetMentions()) > 0:
		return true
	case m.Timer != nil, setsTimer(m.GetPayload()), slices.ContainsFunc(m.GetPayloads(), timer):
		return true
	}
	return review.IsUsersControl(m)
}

// setsTimer reports whether a payload is a timer, the only CONTROL content that needs no replyTo.
func setsTimer(payload []byte) bool {
	var content struct{ Timer json.RawMessage }
	if json.Unmarshal(payload, &content) == nil {
		return content.Timer != nil
	}
	// A client's parser may accept more, such as a byte order mark.
	isObject := bytes.HasPrefix(bytes.TrimLeft(payload, "\ufeff \t\r\n"), []byte("{"))
	mayNameTimer := bytes.Contains(payload, []byte("timer")) || bytes.Contains(payload, []byte(`\u00`))
	return isObject && mayNameTimer
}
