package client

import (
	"fmt"
	"time"
)

// Conversation identifies the other party: a user or a group. Exactly one field is
// set.
type Conversation struct {
	User  string
	Group string
}

// With is the conversation with a user.
func With(user string) Conversation { return Conversation{User: user} }

// InGroup is the conversation of a group.
func InGroup(group string) Conversation { return Conversation{Group: group} }

// String is the user's or the group's id.
func (c Conversation) String() string {
	if c.Group != "" {
		return c.Group
	}
	return c.User
}

// Device is one device of one user.
type Device struct {
	User   string
	Device uint32
}

// String is user/device.
func (d Device) String() string { return fmt.Sprintf("%s/%d", d.User, d.Device) }

// Time is the server's clock: 48 bits of Unix milliseconds and 16 bits of
// counter. It orders the two directions of a conversation the same way on
// every device; ties go by user id.
type Time uint64

// Wall is the time of day, to the millisecond.
func (t Time) Wall() time.Time { return time.UnixMilli(int64(t >> 16)) }

// Kind is the type of a payload. The server never inspects payloads.
type Kind uint8

// The kinds of messages. Control stands for edits, deletions and reactions,
// which refer to another message by ReplyTo.
const (
	KindText Kind = iota + 1
	KindImage
	KindVideo
	KindAudio
	KindDocument
	KindLocation
	KindContact
	KindStatus
	KindEncrypted
	KindControl
	KindCustom
)

// Push is the urgency of the notification for a recipient who is offline.
type Push uint8

// The urgencies; PushDefault leaves it to the server.
const (
	PushDefault Push = iota
	PushNone
	PushNormal
	PushUrgent
)

// Draft is a message to be sent. Only To is needed.
type Draft struct {
	// ID is the message's UUID and idempotency key. If it is empty, a version 7 UUID
	// is generated. Reusing an id means the same message, and returns
	// ErrAlreadyExists while that message is still queued.
	ID string
	To Conversation
	// Kind is KindText where it is left out.
	Kind Kind
	// Payload reaches every device of the recipient, and the sender's others.
	Payload []byte
	// Payloads replaces Payload when each device needs its own. It must name exactly
	// the recipient's devices and the sender's other devices. Otherwise the send
	// fails with an *Error whose Reason is ReasonDevicesMismatch and whose Missing
	// and Extra list the differences. Later messages do not wait for the corrected one, so
	// use Send. A group refuses Payloads.
	Payloads []DevicePayload
	// ReplyTo is the id of another message.
	ReplyTo string
	// TTL is how long the message may wait for a device; 0 leaves it to the server.
	TTL  time.Duration
	Push Push
	// Lifetime is the conversation's latest disappearing-message timer, even if that timer is off. It is sent in the
	// ciphertext, so that the message also disappears on a device that missed the timer change. For a plaintext message,
	// the server sets the lifetime automatically.
	Lifetime Timer
	// Mentions are users to notify even if they have muted the group. The server sees them, also in an
	// encrypted conversation.
	Mentions []string
	// Media are the ids of files that the server keeps as long as the message. The server sees them, also
	// in an encrypted conversation. The file of an attachment or a forward is added by itself.
	Media []string
	// After is the id that Queue returned for the conversation's previous message. If the previous message has failed with
	// ReasonNoReadableDevice, ReasonDeviceNotApproved or ReasonSafetyNumberChanged, and the handler has not yet
	// taken that result, this message fails too. A program that sends such messages again sets After to keep their order.
	After string
	// SafetyNumber is that of the ReasonNoReadableDevice which has made this message wait. If the number is another
	// one when the message is encrypted, the message fails with ReasonResetWhileWaiting.
	SafetyNumber string

	knownDevice uint32 // set for a bot's reply; see Send.known_device
}

// DevicePayload is the payload for one device.
type DevicePayload struct {
	Device
	Payload []byte
}

// Text is a draft of a text message to a user.
func Text(user, text string) Draft {
	return Draft{To: With(user), Kind: KindText, Payload: []byte(text)}
}

// GroupText is a draft of a text message to a group.
func GroupText(group, text string) Draft {
	return Draft{To: InGroup(group), Kind: KindText, Payload: []byte(text)}
}

// Sent is the server's confirmation that a message is on disk.
type Sent struct {
	ID string
	To Conversation
	// Order is the message's position in its direction of the conversation, from 1
	// without gaps. In a group it is the position among all members' messages and the
	// group's events. Receipts refer to it.
	Order uint64
	Time  Time
	// Duplicate is true where an earlier attempt had been accepted.
	Duplicate bool
	// Encrypted is true if the client encrypted the message.
	Encrypted bool
	// Lifetime is the Draft's Lifetime, if the client encrypted the message.
	Lifetime Timer
	// Rewritten is set if the server's before-send hook has replaced the payload. Show it in
	// place of what was sent.
	Rewritten *Rewrite
}

// Rewrite is a message as its recipients get it. Only Payload differs from the Draft.
type Rewrite struct {
	Kind    Kind
	Payload []byte
	ReplyTo string
}
