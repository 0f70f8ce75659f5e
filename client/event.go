package client

import "time"

// Event is what Next and Receive deliver: a pointer to one of this package's event
// types. Use a type switch and ignore unknown types, because the list may grow.
type Event interface{ event() }

// Message is an Event: a message for this user, or one that another of this user's
// devices sent (then From.User is this user). Each is delivered once.
type Message struct {
	// Seq is the position in this user's mailbox, the same on all devices.
	Seq uint64
	ID  string
	// From is the device that sent it.
	From Device
	// Conversation is where a reply goes.
	Conversation Conversation
	// Order is the position in that direction of the conversation, from 1. In a group
	// it is the position among all members' messages and the group's events. Read takes it.
	Order   uint64
	Time    Time
	Kind    Kind
	ReplyTo string
	Payload []byte
	// Protection is Plain unless Config.Encrypt is set.
	Protection Protection
	// Replaces means that this message was delivered as Unreadable before.
	Replaces bool
	// Mentions are the users whom the sender addresses.
	Mentions []string
	// RemovedBy is set in a deletion that RemoveMessage may have made: a user, or "*" for the backend.
	// If the deletion is Encrypted, it comes from an admin, and applies whoever wrote its target.
	RemovedBy string
	// Expires is the end of the TTL that the sender has chosen, or 0. A message from the history has none.
	Expires Time `json:",omitempty"`
	// Lifetime is the disappearing-message timer that was in effect when the message was written, or zero. A device that
	// missed a timer change learns of the change from this field; docs/reference/content.md has the rules. A message from
	// the history has no lifetime.
	Lifetime Timer `json:",omitzero"`
	// FirstDevice is set in a direct message from a backend, if an earlier account had the sender's user id. It is the
	// number of the first device of the sender's current account, and so tells the two accounts apart.
	FirstDevice uint32 `json:",omitempty"`
}

// Receipt is an Event: how far a conversation has been delivered and read. Both
// marks are orders of the messages sent to By. If By is this user, they show how far
// another of the user's devices has read. They never decrease; 0 means unknown.
//
// In a group, By is the group's id, and the marks say how far all other members have
// come with this user's messages. Client.GroupReceipts says who has.
type Receipt struct {
	Seq          uint64
	Conversation Conversation
	By           string
	// DeliveredUpTo and ReadUpTo are orders, and cover all earlier messages. A message
	// of this user counts as read only once both cover it: it may still wait for a lost device.
	// A Readability event overrules both.
	DeliveredUpTo, ReadUpTo uint64
	// Undelivered are ranges below DeliveredUpTo that expired unseen, or that the server lost
	// in a restore; in a group, unseen by at least one member. They never include an order
	// that an earlier Receipt reported as delivered.
	Undelivered []OrderRange
}

// OrderRange is a range of orders, both ends included.
type OrderRange struct{ First, Last uint64 }

// DevicesChanged is an Event: devices of this user were linked or unlinked.
type DevicesChanged struct {
	Seq      uint64
	Linked   []DeviceInfo
	Unlinked []uint32
}

// DeviceInfo describes one of the user's devices.
type DeviceInfo struct {
	Device   uint32
	Name     string
	LinkedAt time.Time
	// Current is true for the device that asks. It is set by Devices only.
	Current bool
}

// Presence is an Event: whether a watched user is online. LastSeen is zero
// where it is not known or not shown.
type Presence struct {
	User     string
	Online   bool
	LastSeen time.Time
}

// Typing is an Event: a user started or stopped typing.
type Typing struct {
	From         Device
	Conversation Conversation
	On           bool
	// Draft is the whole text so far of the message that will have this ID. No draft follows its
	// message, and an encrypted conversation has none.
	ID, Draft string
}

// Signal is an Event: bytes that another device sent by Signal, at most once.
type Signal struct {
	From       Device
	Bytes      []byte
	Protection Protection
}

// Drained is an Event: everything that was waiting on the server when this
// connection began has been delivered.
type Drained struct {
	Seq uint64
	// Skipped is how many entries this device will not get: the mailbox was full, and
	// another device had acked them. If the program falls that far behind while it is
	// connected, it gets another Drained.
	Skipped uint64
}

// Settled is an Event: the result of a message that was queued, or whose Send
// stopped waiting. If the server accepted the message, Err is nil and Sent is set.
// Otherwise Err is the reason, and the message will never be accepted.
type Settled struct {
	ID   string
	To   Conversation
	Sent Sent
	Err  error
}

// Delayed is an Event: the server refused a message temporarily. The client sends it
// again at RetryAt, followed by the later messages of its conversation.
type Delayed struct {
	ID      string
	To      Conversation
	Err     error
	RetryAt time.Time
}

// Refused is an Event: the server refused a frame that no call is waiting for. What
// is "read", "typing", "watch", "signal" or "ack".
type Refused struct {
	What string
	Err  error
}

// StateChanged is an Event: the connection's state changed. Of several unfetched
// changes in a row, only the last is sure to be kept.
type StateChanged struct{ Status }

// State is the state of a client's connection.
type State uint8

// The states. A client begins in StateConnecting and moves between it, StateOnline
// and StateWaiting. StateStopped is final.
const (
	// StateConnecting: dialling, or getting a token.
	StateConnecting State = iota + 1
	// StateOnline: the server has welcomed this device.
	StateOnline
	// StateWaiting: not connected; the next attempt is at Status.RetryAt.
	StateWaiting
	// StateStopped: closed, or failed in a way that a retry would not fix. See
	// Status.Err.
	StateStopped
)

// String is the state's name.
func (s State) String() string {
	switch s {
	case StateConnecting:
		return "connecting"
	case StateOnline:
		return "online"
	case StateWaiting:
		return "waiting"
	case StateStopped:
		return "stopped"
	default:
		return "unknown"
	}
}

// Status is a snapshot of a client's state.
type Status struct {
	State State
	// Err is why there is no connection; nil while there is one, and before the first.
	Err error
	// RetryAt is when StateWaiting ends.
	RetryAt time.Time
	// Self is the device this client is. Known once it was linked or welcomed.
	Self Device
	// Node is the node that it is, or was last, connected to.
	Node string
	// Unsent counts the messages that have no result yet.
	Unsent int
	// Limits are the server's; zero before the first welcome.
	Limits Limits
	// History is true if the server keeps delivered messages; false before the first welcome.
	History bool
	// Cannot is what the server refuses its users; zero before the first welcome.
	Cannot Rules
	// Erasures grows when the device is unlinked, and when another account takes over the store, but not
	// when the server has only lost the device. A program that keeps chats saves the number with them.
	// It erases them if the number has grown, which it checks after Open and after ErrUnlinked.
	Erasures uint32
}

// Limits are what the server allows on a connection; sizes are bytes.
type Limits struct {
	Payload, DevicePayloads, Signal   int
	InFlightPerConversation, InFlight int
	Watched                           int
}

func (*Message) event()        {}
func (*Receipt) event()        {}
func (*DevicesChanged) event() {}
func (*Presence) event()       {}
func (*Typing) event()         {}
func (*Signal) event()         {}
func (*Drained) event()        {}
func (*Settled) event()        {}
func (*Delayed) event()        {}
func (*Refused) event()        {}
func (*StateChanged) event()   {}
