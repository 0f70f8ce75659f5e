// Package review applies the verdicts of the before-send hook, for sessions and REST alike.
// Package webhooks makes the calls.
//
// Only the recipient's actor knows whether a send is a duplicate, for which no new verdict counts.
// So a refused send still goes there, as a probe without content. A rewritten one carries a sealed
// copy of its payload, which the actor keeps and returns for duplicates.
package review

import (
	"bytes"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Hook judges messages. It is safe for concurrent use.
type Hook interface {
	// Ask does not block. It calls done once, within Timeout and on any goroutine, and reads m until
	// then. A message without a recipient is a status post.
	Ask(user string, device uint32, m *nodepb.Send, done func(Verdict))
	Timeout() time.Duration
}

// Verdict is a hook's answer. The zero value allows the message as it is.
type Verdict struct {
	Refusal *nodepb.Fault // retryable if the hook has failed
	Payload []byte        // if not nil, it replaces all payloads

	original []byte // see Apply
}

// Apply changes a send into what its recipient's actor is to get.
func (v *Verdict) Apply(level feature.Level, m *nodepb.Send) {
	v.original = m.GetPayload()
	switch {
	case v.Refusal != nil:
		// No device has the number 0. Users and groups of every version answer a duplicate first, and
		// otherwise refuse this for good, which lets the next send of the session follow.
		m.Payload, m.Payloads = nil, []*nodepb.TargetPayload{{}}
		if level >= feature.Recovery && v.Refusal.GetReason() == fault.ReasonSendRefused {
			m.Rewrite = &storepb.Rewrite{Refused: true}
		}
	case v.Payload != nil:
		m.Payload, m.Payloads = v.Payload, nil
		if level >= feature.Recovery {
			m.Rewrite = seal(m.GetId(), v.original, v.Payload)
		}
	}
}

// Fault returns what the sender is told when the actor refuses its send. v may be nil.
func (v *Verdict) Fault(actors *nodepb.Fault) *nodepb.Fault {
	if v == nil || v.Refusal == nil || actors.GetRetryable() { // it may yet be a duplicate
		return actors
	}
	return v.Refusal
}

// Rewritten returns the payload that the recipients of an accepted send got, or nil if that is the
// sender's own. v is nil if no hook was asked this time.
func (v *Verdict) Rewritten(m *nodepb.Send, sent *nodepb.Sent) []byte {
	switch {
	case v == nil:
		return open(m.GetId(), m.GetPayload(), sent.GetRewrite())
	case sent.GetRewrite() != nil:
		return open(m.GetId(), v.original, sent.GetRewrite())
	case sent.GetDuplicate() && m.GetRewrite() != nil:
		return nil
	}
	return v.Payload // also for a duplicate below feature.Recovery, where no rewrite is kept
}

// The beginnings of encrypted payloads; see client/internal/e2ee/envelope.go.
const (
	envelope     = "\xE2\xEE"
	filler       = envelope + "\x04" // keys for some devices
	withheld     = envelope + "\x05" // anything for all devices, such as an edit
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
	return m.GetKind() == uint32(clientpb.Kind_CONTROL) && (begins(m.GetPayload(), envelope) || len(m.GetPayload()) == 0 && len(m.GetPayloads()) > 0)
}

// Encrypted reports whether a rewrite could only make the message unreadable.
func Encrypted(m *nodepb.Send) bool {
	return m.GetKind() == uint32(clientpb.Kind_ENCRYPTED) || isSealedControl(m)
}

// Exempt reports whether a message is one that the SDKs' encryption sends by itself.
func Exempt(from string, m *nodepb.Send) bool {
	if !isSealedControl(m) || m.GetPush() != uint32(clientpb.Send_NONE) || m.Timer != nil || len(m.GetReplyTo())+len(m.GetMedia())+len(m.GetMentions()) > 0 {
		return false
	}
	switch string(m.GetPayload()) {
	case filler, hint, repair, "": // older SDKs give only the devices' payloads
		return true
	case withheld:
		return m.GetTo() == from
	}
	return begins(m.GetPayload(), announcement)
}
