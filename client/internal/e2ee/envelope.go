package e2ee

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
)

// Placeholder is the payload of a message for a device without keys or approval.
const Placeholder = "This message is end-to-end encrypted, and this device has no key for it."

// An envelope is magic, a type and a body. The magic is not valid UTF-8, so no text or JSON has it.
const magic = "\xe2\xee"

// The types of envelope.
const (
	typePrekey   byte = iota + 1 // an Olm pre-key message
	typeOlm                      // an Olm message
	typeMegolm                   // a session id of 32 bytes, then a Megolm message
	typeFiller                   // nothing, for a device that a control message is not for
	typeWithheld                 // nothing, for a device that may not read a CONTROL message
	typeHint                     // the sender's devices have changed
	typeSignal                   // a box, and its key for each device
	typeStatus                   // a box, whose key travels in control messages
	typeBlocked                  // another envelope, which the server let through although its sender is blocked

	// noRepair marks the messages of a repair. If they were repaired too, two devices with broken
	// sessions could ask each other forever.
	noRepair byte = 0x80
)

var errMalformed = errors.New("the message is malformed")

func envelope(kind byte, parts ...[]byte) []byte {
	e := append([]byte(magic), kind)
	for _, part := range parts {
		e = append(e, part...)
	}
	return e
}

// parseEnvelope returns type 0 for a payload that is no envelope.
func parseEnvelope(payload []byte) (kind byte, repair bool, body []byte) {
	rest, ok := bytes.CutPrefix(payload, []byte(magic))
	if !ok || len(rest) == 0 {
		return 0, false, nil
	}
	return rest[0] &^ noRepair, rest[0]&noRepair == 0, rest[1:]
}

// header is encrypted in front of every payload. It repeats what the server says about the message,
// so that the server cannot present it as another one.
type header struct {
	From Address `json:"from"`
	// To is the conversation as the sender names it, and For the device of an Olm message.
	To  Conversation `json:"to"`
	For Address      `json:"for,omitzero"`

	ID       string   `json:"id,omitempty"`
	Kind     int32    `json:"kind,omitempty"`
	ReplyTo  string   `json:"replyTo,omitempty"`
	Mentions []string `json:"mentions,omitempty"`
	Lifetime Lifetime `json:"lifetime,omitzero"`
	// Number grows with each message of a device.
	Number uint64 `json:"n,omitempty"`

	Control bool `json:"control,omitempty"` // the payload is a control
	Signal  bool `json:"signal,omitempty"`  // the payload is the boxKey of a signal
	Resent  bool `json:"resent,omitempty"`  // the message is inside another, after a request
	// Confirm names users who must confirm that they can read the message.
	Confirm []string `json:"confirm,omitempty"`

	// An Olm message proves its sender's identity without the directory, which forgets unlinked devices.
	Identity    []byte `json:"identity,omitempty"`
	Certificate []byte `json:"certificate,omitempty"`
	// PeerKey tells the sender's own devices which account key the recipient has.
	PeerKey []byte `json:"peerKey,omitempty"`
}

// control is a message between machines, which no application sees.
type control struct {
	SenderKey *senderKey `json:"senderKey,omitempty"`
	StatusKey *boxKey    `json:"statusKey,omitempty"`
	// Request asks for messages again, by id. Without ids it only starts a new session.
	Request *[]string `json:"request,omitempty"`
	Report  *report   `json:"report,omitempty"`
	// Deleted tells a former member of a group that the sender has deleted this message.
	Deleted *groupMessage `json:"deleted,omitempty"`
	// These are the only fields of a control in a group: the sender has added members, made one an admin,
	// or joined by an invitation.
	Added      []string     `json:"added,omitempty"`
	Promoted   string       `json:"promoted,omitempty"`
	PromotedAt int64        `json:"promotedAt,omitempty"` // Unix milliseconds
	Invited    *inviteProof `json:"invited,omitempty"`

	// Help counts only from a device of the same user.
	Help *help `json:"help,omitempty"`

	// These count only from an approved device of the same user.
	WantAccountKey bool                `json:"wantAccountKey,omitempty"`
	Forwarded      []forwardedKey      `json:"forwarded,omitempty"`
	StatusKeys     []passedStatusKey   `json:"statusKeys,omitempty"`
	Excluded       *exclusion          `json:"excluded,omitempty"`
	Contacts       map[string]bool     `json:"contacts,omitempty"` // added or removed
	Shared         []byte              `json:"shared,omitempty"`
	Pins           map[string]pin      `json:"pins,omitempty"`
	Groups         []string            `json:"groups,omitempty"`
	Admins         map[string][]string `json:"admins,omitempty"` // by group
	AccountKey     []byte              `json:"accountKey,omitempty"`
	History        []byte              `json:"history,omitempty"`
}

type groupMessage struct {
	Group string `json:"group"`
	ID    string `json:"id"`
}

// plaintext is the header as one line of JSON, then the payload.
func plaintext(h header, payload []byte) []byte {
	return append(append(toJSON(h), '\n'), payload...)
}

func parsePlaintext(text []byte) (h header, payload []byte, err error) {
	line, payload, ok := bytes.Cut(text, []byte("\n"))
	if !ok || json.Unmarshal(line, &h) != nil {
		return header{}, nil, errMalformed
	}
	return h, payload, nil
}

// The library takes and returns base64, and envelopes carry the bytes.
var b64 = base64.RawStdEncoding

func fromBase64(encoded []byte) ([]byte, error) { return b64.AppendDecode(nil, encoded) }

// recoverAsError turns a panic of the library on malformed input into an error.
func recoverAsError(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w: %v", errMalformed, r)
	}
}
