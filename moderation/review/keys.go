package review

import (
	"bytes"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/frames"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// keyMark tells the recipient that a message has passed only as a possible key, and is not to be shown.
// It is a mention, because older clients ignore those, and no user can send this one.
const keyMark = "*key"

// MarkAsKey adds the mark.
func MarkAsKey(m *nodepb.Send) { m.Mentions = []string{keyMark} }

func isMarked(m *nodepb.Send) bool { return slices.Contains(m.GetMentions(), keyMark) }

// The beginnings of encrypted payloads; see client/internal/e2ee/envelope.go.
const (
	envelope     = "\xE2\xEE"
	filler       = envelope + "\x04"  // keys for some devices
	withheld     = envelope + "\x05"  // anything for all devices, such as an edit
	notice       = withheld + keyMark // of a deletion, for a group's former member
	hint         = envelope + "\x06"
	announcement = envelope + "\x83" // of a group's new members
	repair       = envelope + "\x85"
)

func begins(payload []byte, with string) bool { return bytes.HasPrefix(payload, []byte(with)) }

// isSealedControl reports whether a message is CONTROL, and no client would read any of it as plaintext.
func isSealedControl(m *nodepb.Send) bool {
	for _, p := range m.GetPayloads() {
		if !begins(p.GetPayload(), envelope) {
			return false
		}
	}
	onlyForDevices := len(m.GetPayload()) == 0 && len(m.GetPayloads()) > 0
	return m.GetKind() == uint32(clientpb.Kind_CONTROL) && (begins(m.GetPayload(), envelope) || onlyForDevices)
}

// Encrypted reports whether a rewrite could only make the message unreadable.
func Encrypted(m *nodepb.Send) bool {
	return m.GetKind() == uint32(clientpb.Kind_ENCRYPTED) || isSealedControl(m)
}

// IsUsersControl reports whether a message to another user has the form of an encrypted reaction, deletion or timer.
func IsUsersControl(m *nodepb.Send) bool { return string(m.GetPayload()) == withheld }

// MayBeKey reports whether a message looks like one that the SDKs send automatically to manage encryption keys. Such a
// message is delivered without the approval of the before-send hook.
func MayBeKey(from string, m *nodepb.Send) bool {
	isSilentControl := isSealedControl(m) && m.GetPush() == uint32(clientpb.Send_NONE)
	if !isSilentControl || hasUsersFields(m) {
		return false
	}

	switch string(m.GetPayload()) {
	case filler, notice, hint, repair:
		return true
	case withheld:
		return m.GetTo() == from
	}
	return begins(m.GetPayload(), announcement)
}

// hasUsersFields reports whether a message has a field that only a user's own message needs.
func hasUsersFields(m *nodepb.Send) bool {
	mentionsUser := len(m.GetMentions()) > 0 && !isMarked(m)
	return m.Timer != nil || len(m.GetReplyTo()) > 0 || len(m.GetMedia()) > 0 || mentionsUser
}

// AsKey returns the verdict that lets a message pass only as a key.
// A group's members need no mark, because they get the payload that MayBeKey saw. A user's own devices
// may show anything.
func AsKey(from string, m *nodepb.Send) Verdict {
	return Verdict{mark: m.GetTo() != from && !frames.IsGroup(m.GetTo())}
}
