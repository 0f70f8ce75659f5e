package e2ee

import (
	"strconv"
	"strings"
)

// The values of rookery.client.v1.Kind that the machine uses. It does not import the schema,
// because the protobuf runtime would double the size of the WebAssembly module.
const (
	kindText      int32 = 1
	KindEncrypted int32 = 9
	KindControl   int32 = 10
)

// Address is one device of one user.
type Address struct {
	User   string `json:"user"`
	Device uint32 `json:"device"`
}

func (a Address) String() string { return a.User + "/" + strconv.FormatUint(uint64(a.Device), 10) }

// Conversation is the other user, or a group.
type Conversation struct {
	User  string `json:"user,omitempty"`
	Group string `json:"group,omitempty"`
}

func (c Conversation) String() string { return c.User + ":" + c.Group }

// Lifetime is the disappearing timer that was in effect when a message was written. The zero value means no lifetime.
type Lifetime struct {
	Seconds uint32 `json:"seconds,omitempty"`
	// Time is the time of the message that set the timer. If it is zero, Seconds applies only to this message.
	Time uint64 `json:"time,string,omitempty"`
}

// Outgoing is a message in the outbox.
type Outgoing struct {
	ID       string       `json:"id"`
	To       Conversation `json:"to"`
	Kind     int32        `json:"kind"`
	ReplyTo  string       `json:"replyTo,omitempty"`
	Payload  []byte       `json:"payload,omitempty"`
	Mentions []string     `json:"mentions,omitempty"`
	Lifetime Lifetime     `json:"lifetime,omitzero"`
	// TTLMs is the message's time to live, if it has one. It is not sent again after that.
	TTLMs int64 `json:"ttlMs,omitempty"`
	// QueuedAt is when the message entered the outbox, in Unix milliseconds. Without it, that counts as now.
	QueuedAt int64 `json:"queuedAt,omitempty"`
	// SafetyNumber is set for a direct message that may be encrypted only under that number.
	SafetyNumber string `json:"safetyNumber,omitempty"`
}

// Sealed is what to transmit for a message, a signal or a status post.
type Sealed struct {
	// Wait means that the SDK must try again after the next Answer, or when Effects say Resume.
	Wait    bool     `json:"wait,omitempty"`
	Refusal *Refusal `json:"refusal,omitempty"`
	// Epoch is the group's epoch that the send must name, encrypted or not. It is 0 if there is none.
	Epoch uint64 `json:"epoch,string,omitempty"`
	// If Encrypted is false, the original is transmitted unchanged. Otherwise the fields below
	// replace its own.
	Encrypted bool            `json:"encrypted,omitempty"`
	Kind      int32           `json:"kind,omitempty"`
	Payload   []byte          `json:"payload,omitempty"`
	Payloads  []DevicePayload `json:"payloads,omitempty"`
	// ReplyTo is set only for an edit, so that the server can remove it with its target.
	ReplyTo string `json:"replyTo,omitempty"`
	// Silent means that the message must not cause a push notification.
	Silent bool `json:"silent,omitempty"`

	quarantined bool // Wait is for a quarantined user or group
}

// DevicePayload is the payload for one device.
type DevicePayload struct {
	Address
	Payload []byte `json:"payload"`
}

// Refusal is a permanent failure. An SDK reports it as failed_precondition with this reason.
type Refusal struct {
	// Code replaces failed_precondition, if the server gave the cause.
	Code    string `json:"code,omitempty"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// SafetyNumber is the number at the time when Encrypt gave ReasonNoReader, if there was one.
	SafetyNumber string `json:"safetyNumber,omitempty"`
}

func (r *Refusal) Error() string { return r.Message }

// The reasons of a Refusal.
const (
	ReasonNotApproved  = "device_not_approved"
	ReasonKeyChanged   = "safety_number_changed"
	ReasonWrongCode    = "wrong_code"
	ReasonFailed       = "encryption_failed"
	ReasonNoReader     = "no_readable_device"
	ReasonReset        = "reset_while_waiting"
	ReasonCannotResend = "cannot_resend"
	ReasonForbidden    = "encrypt"
	// ReasonQuarantined alone is retryable: the message stays in the outbox.
	ReasonQuarantined = "quarantined"
)

func refused(reason, message string) Sealed {
	return Sealed{Refusal: &Refusal{Reason: reason, Message: message}}
}

// Incoming is a message or a group event from the mailbox.
type Incoming struct {
	// GroupEvent marks an event, which needs only Conversation, Members and Frame.
	GroupEvent   bool         `json:"groupEvent,omitempty"`
	Members      MemberChange `json:"members,omitzero"`
	Order        uint64       `json:"order,omitempty"`
	ID           string       `json:"id,omitempty"`
	From         Address      `json:"from"`
	Conversation Conversation `json:"conversation"`
	Kind         int32        `json:"kind,omitempty"`
	ReplyTo      string       `json:"replyTo,omitempty"`
	Payload      []byte       `json:"payload,omitempty"`
	Mentions     []string     `json:"mentions,omitempty"`
	// Lifetime comes from the server in a plaintext message, and from the sender in an encrypted message.
	Lifetime Lifetime `json:"lifetime,omitzero"`
	// RemovedBy is the server's word in plaintext. In an encrypted deletion it is the sender, if that is
	// an admin who may delete the target.
	RemovedBy string `json:"removedBy,omitempty"`
	// Unordered marks a group's deletion that came as a direct message. The order in Frame is not the group's.
	Unordered bool `json:"unordered,omitempty"`
	// TimeMs is the server's time of a message, in Unix milliseconds.
	TimeMs int64 `json:"timeMs,omitempty"`
	// Frame is whatever else the SDK needs for its event, such as the time.
	Frame []byte `json:"frame,omitempty"`
}

// MemberChange is a change of a group's members. With Created, Added lists all of them.
type MemberChange struct {
	Created bool     `json:"created,omitempty"`
	Added   []string `json:"added,omitempty"`
	Removed []string `json:"removed,omitempty"`
	// Demoted are those whose new role is that of a member.
	Demoted []string `json:"demoted,omitempty"`
}

// Protection tells an application how far to trust a message.
type Protection string

const (
	// Plain is plaintext in a conversation that is not encrypted.
	Plain Protection = "plain"
	// Encrypted comes from a device that the sender's account key has signed.
	Encrypted Protection = "encrypted"
	// Unverified was encrypted by a device that the sender's account key has not signed.
	Unverified Protection = "unverified"
	// Downgraded is plaintext in an encrypted conversation: from a bot, an old client, or the server.
	Downgraded Protection = "downgraded"
	// Unreadable could not be decrypted, and has no payload.
	Unreadable Protection = "unreadable"
)

// Item is something for the application: an Entry or a Notice.
type Item struct {
	Entry      *Incoming  `json:"entry,omitempty"`
	Protection Protection `json:"protection,omitempty"`
	// Replaces means that this message came out as Unreadable before.
	Replaces bool    `json:"replaces,omitempty"`
	Notice   *Notice `json:"notice,omitempty"`
}

// Notice reports a change of trust, or of who can read a message.
type Notice struct {
	Type    NoticeType `json:"type"`
	User    string     `json:"user"`
	Device  uint32     `json:"device,omitempty"`
	Payload []byte     `json:"payload,omitempty"`

	ID           string       `json:"id,omitempty"`
	Conversation Conversation `json:"conversation,omitzero"`
	Users        []string     `json:"users,omitempty"`
	Source       Source       `json:"source,omitempty"`
}

// NoticeType is the type of a Notice.
type NoticeType string

const (
	// KeyChanged means that the user's account key, and so the safety number, has changed.
	KeyChanged NoticeType = "keyChanged"
	// UnapprovedDevice means that the user, who may be this one, has a device that the account
	// key has not signed. The device may have no keys.
	UnapprovedDevice NoticeType = "unapprovedDevice"
	// Approved means that this device now has the account key, from Device.
	Approved NoticeType = "approved"
	// History carries the Payload that Device passed to SendHistory.
	History NoticeType = "history"
	// CertificateReplaced means that the directory listed another certificate for this device.
	CertificateReplaced NoticeType = "certificateReplaced"
	// CannotRead means that the Users cannot read this user's message or change with that ID and Conversation.
	CannotRead NoticeType = "cannotRead"
	// CanRead takes CannotRead back.
	CanRead NoticeType = "canRead"
	// ReadersAdded means that this device encrypts for the Users from now on: in the Conversation,
	// or without one in status posts. With the Source Announced, User is the member who announced them.
	ReadersAdded NoticeType = "readersAdded"
)

// Effects is what an SDK must do; see the package comment.
type Effects struct {
	Writes []Record   `json:"writes,omitempty"`
	Sends  []Outgoing `json:"sends,omitempty"`
	Calls  []Call     `json:"calls,omitempty"`
	// Wake is a time in Unix milliseconds, or 0.
	Wake int64 `json:"wake,omitempty"`
	// Resume means that whatever was told to Wait must try again.
	Resume bool `json:"resume,omitempty"`
}

// Record is one entry of the store. A nil Value deletes the key. Values are JSON.
type Record struct {
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// Call is a REST request. Body is JSON, or empty.
type Call struct {
	ID     uint64 `json:"id"`
	Method string `json:"method"`
	Path   string `json:"path"`
	Body   string `json:"body,omitempty"`
}

// canonicalID makes the spellings of one UUID equal.
func canonicalID(id string) string { return strings.ToLower(strings.ReplaceAll(id, "-", "")) }
