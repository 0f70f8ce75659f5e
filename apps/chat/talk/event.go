package talk

import (
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// Event is what Step takes: one of the types below.
type Event interface{ event() }

// Body is a message's content. Kind is empty for text; otherwise it names the
// content type. Size is the length in bytes of content that could not be decoded.
type Body struct {
	Text plain.Text
	Kind string
	Size int
	// Label describes content that is not text, such as a file's name and size.
	Label plain.Text
	// Seconds is the duration of a timer, or 0 if it is off.
	Seconds uint32
	// Lifetime is the chat's timer setting, which the sender copied into the message. In a line that AdoptedTimer
	// creates, it is the setting that this device had missed.
	Lifetime Lifetime
	// File is the pointer to a file, in JSON. Text is then its caption.
	File string
	// ReplyTo is the id of the message that this one answers or changes.
	ReplyTo string
	// Protection is empty for plaintext in a conversation that is not encrypted, and for
	// a line that is not sent yet.
	Protection Protection
	// Mentions has the users whom the sender addresses, separated by spaces.
	Mentions string
	// RemovedBy is who has made a deletion in its author's name.
	RemovedBy plain.Text
	// ByAdmin marks a deletion that applies whoever wrote its target.
	ByAdmin bool
}

// Arrived: a message from another user, or from another of the user's devices.
type Arrived struct {
	Conversation, ID, From string
	Device                 uint32
	Order, Time            uint64
	Body                   Body
	Number                 int  // set by a compaction; otherwise the line takes the next number
	Paged                  bool // it comes from the server's history
	OpensPast              bool // that history may now begin earlier
}

// Queued: an outgoing line was queued. Text is as typed.
type Queued struct {
	Conversation, ID, Text string
	At                     time.Time
}

// Settled: the server accepted a line, or refused it permanently for the reason in
// Refusal.
type Settled struct {
	Conversation, ID string
	Order, Time      uint64
	Refusal          string
	Protection       Protection // Encrypted, or empty
	Lifetime         Lifetime   // set for an encrypted message
	Rewritten        *Body      // what the recipients get, if the server has changed it
}

// Delayed: the server would not take a line yet.
type Delayed struct {
	Conversation, ID, Why string
	RetryAt               time.Time
}

// Range of orders, both ends included.
type Range struct{ First, Last uint64 }

// Receipt: how far By has received and read. If By is this user, how far another of
// the user's devices has read.
type Receipt struct {
	Conversation, By    string
	Delivered, ReadUpTo uint64
	Undelivered         []Range
}

// ReadHere: how far this device has read.
type ReadHere struct {
	Conversation string
	Order        uint64
}

// Drafted: the text in a conversation's input.
type Drafted struct{ Conversation, Text string }

// Dropped: a refused line was removed, or moved back into the input.
type Dropped struct{ Conversation, ID string }

// Named: a user's display name, or a group's name.
type Named struct {
	User string
	Name plain.Text
}

// Presence of a user.
type Presence struct {
	User     string
	Online   bool
	LastSeen time.Time
}

// Typing: a user started or stopped typing.
type Typing struct {
	Conversation, From string
	On                 bool
	// Draft is the text so far of the message ID.
	ID    string
	Draft plain.Text
	At    time.Time
}

// LinkChanged: the connection came, went or ended.
type LinkChanged struct{ Link Link }

// Drained: everything that waited at the server has arrived.
type Drained struct{}

// Opened: the user switched to a conversation.
type Opened struct {
	Conversation string
	At           time.Time
}

// FocusChanged: whether the user can see the newest line of the open conversation.
type FocusChanged struct{ Focus Focus }

// Focus is whether the user can see the newest line.
type Focus uint8

// Away means that another window has the focus, or the view is scrolled back.
const (
	Away Focus = iota
	AtNewest
)

// Typed: the input of the open conversation changed to Text.
type Typed struct {
	Text string
	At   time.Time
}

// Submitted: the user sent Text to Conversation.
type Submitted struct {
	Conversation, ID, Text string
	At                     time.Time
}

// TookBack: the user wants a refused line back in the input.
type TookBack struct{ Conversation, ID string }

// Ticked: the current time. Once a second is enough.
type Ticked struct{ At time.Time }

func (Arrived) event()      {}
func (Queued) event()       {}
func (Settled) event()      {}
func (Delayed) event()      {}
func (Receipt) event()      {}
func (ReadHere) event()     {}
func (Drafted) event()      {}
func (Dropped) event()      {}
func (Named) event()        {}
func (Presence) event()     {}
func (Typing) event()       {}
func (LinkChanged) event()  {}
func (Drained) event()      {}
func (Opened) event()       {}
func (FocusChanged) event() {}
func (Typed) event()        {}
func (Submitted) event()    {}
func (TookBack) event()     {}
func (Ticked) event()       {}

// LinkState is the state of the connection.
type LinkState uint8

// The states of a connection. Refused lasts until the user acts.
const (
	Connecting LinkState = iota
	CatchingUp
	Online
	Offline
	Refused
)

// String is the state as a person reads it.
func (s LinkState) String() string {
	switch s {
	case Connecting:
		return "connecting"
	case CatchingUp:
		return "catching up"
	case Online:
		return "online"
	case Offline:
		return "offline"
	case Refused:
		return "refused"
	default:
		return "unknown"
	}
}

// Link describes the connection: why it is down, when it is retried, and what the
// user can do if retrying will not help.
type Link struct {
	State   LinkState
	Why     string
	RetryAt time.Time
	Advice  string
}

// Effect is what Step wants done: one of the types below.
type Effect interface{ effect() }

// Save writes an event to the history. Later effects depend on it.
type Save struct{ Event Event }

// Post queues a line with the SDK: Content, or else Text.
type Post struct {
	Conversation, ID, Text string
	Content                *Composed
	SafetyNumber           string // if the line has waited for its user, the number that it may be sent under
}

// MarkRead tells the server how far was read.
type MarkRead struct {
	Conversation string
	Order        uint64
}

// SendTyping sends a typing notice.
type SendTyping struct {
	Conversation string
	On           bool
}

// Watch replaces the users whose presence is followed.
type Watch struct{ Users []string }

// Learn fetches a user's display name.
type Learn struct{ User string }

// Moved: an outgoing line changed state, or a line arrived. The line mode prints it.
type Moved struct {
	Conversation *Conversation
	Line         *Line
	State        State
}

// Restore puts text back into the input.
type Restore struct{ Conversation, Text string }

func (Save) effect()       {}
func (Post) effect()       {}
func (MarkRead) effect()   {}
func (SendTyping) effect() {}
func (Watch) effect()      {}
func (Learn) effect()      {}
func (Moved) effect()      {}
func (Restore) effect()    {}
