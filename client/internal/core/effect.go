package core

import (
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Effect is something to be done. The types of this file are effects.
type Effect interface{ effect() }

// Record is a record to be written; a nil Value deletes it.
type Record struct {
	Key   string
	Value []byte
}

// Write changes the store. With Sync, what was written so far is durable
// before anything else of this round is done.
type Write struct {
	Records []Record
	Sync    bool
	Purge   bool // the records' earlier values hold deleted text, so they must leave the disk
}

// AuthMethod is a way to get a token.
type AuthMethod uint8

// The methods: link a new device; use the password; renew a valid token; call the
// TokenSource; use the refresh token.
const (
	ByLogin AuthMethod = iota + 1
	ByPassword
	ByToken
	BySource
	ByRefresh
)

// GetToken requests a token. The response is Token or NoToken.
type GetToken struct {
	Method AuthMethod
	Device uint32
	Token  string

	Refresh  string // with ByRefresh; with BySource, it serves only to ask whether the device is gone
	ServerID string
	Former   uint32 // the store's last device, if Device is 0
}

// Dial opens a connection. Alternate is a URL that the server named; empty
// for the configured one.
type Dial struct {
	Conn      uint64
	Alternate string
}

// ListNodes requests the node list from the node that Dial went to. The response is
// Nodes; a failure has none.
type ListNodes struct{ Alternate string }

// SendFrame sends a frame.
type SendFrame struct {
	Conn  uint64
	Frame *clientpb.ClientFrame
}

// Hangup ends the connection. If Orderly, queued frames are written first. Later
// input from the connection is ignored.
type Hangup struct {
	Conn    uint64
	Orderly bool
	Reason  string
}

// PauseReads pauses or resumes reading from the connection.
type PauseReads struct {
	Conn uint64
	On   bool
}

// Queued answers Queue. Err is ErrFull, ErrUnread, ErrDuplicate, ErrStopped or a
// *Refusal.
type Queued struct {
	ID  string
	Err error
}

// Answer is the result of a message that a caller is waiting for.
type Answer struct {
	Call   uint64
	Result Result
}

// Done answers Typing, Signal, Read, Watch, Take, Finish, Return and Abandon.
type Done struct{ Err error }

// Deliver answers Fetch. Event is nil once the machine has stopped.
type Deliver struct {
	Event  Event
	Ticket uint64 // of a lent event
}

// Log is a log line.
type Log struct {
	Text string
	Err  error
	Wait time.Duration
}

// Stop is the last effect, except for replies to later calls.
type Stop struct {
	Reason StopReason
	Err    error
}

// StopReason is why the machine stopped.
type StopReason uint8

// The reasons.
const (
	Closed StopReason = iota + 1
	Displaced
	Unlinked
	Unauthenticated
	Malformed
	StoreBroken
)

func (Write) effect()      {}
func (GetToken) effect()   {}
func (Dial) effect()       {}
func (ListNodes) effect()  {}
func (SendFrame) effect()  {}
func (Hangup) effect()     {}
func (PauseReads) effect() {}
func (Queued) effect()     {}
func (Answer) effect()     {}
func (Done) effect()       {}
func (Deliver) effect()    {}
func (Log) effect()        {}
func (Stop) effect()       {}

// Event is what the application gets: *clientpb.Deliver, *clientpb.Receipt,
// *clientpb.GroupEvent, *clientpb.DeviceEvent, *clientpb.Presence,
// *clientpb.TypingNotice, *clientpb.Signal, *clientpb.Drained, *Result, *Delay,
// *clientpb.Post, *Ended, *Refused or *Changed.
type Event any

// Result is the outcome of a message: Sent, a permanent Refusal, or Err if the
// machine stopped before the outcome was known.
type Result struct {
	ID      string
	To      *clientpb.Conversation
	Sent    *clientpb.Sent
	Refusal *clientpb.Error
	Err     error

	Encrypted bool
	// Kept means that the server keeps history.
	Kept bool
	// Rewritten is the message as its recipients get it, if the server has replaced its payload.
	Rewritten *clientpb.Send
	// Local contains the unknown protobuf fields of an encrypted message's Send. The SDK stores its private values in these
	// fields.
	Local []byte
}

// Delay reports that a message goes out again at Until.
type Delay struct {
	ID      string
	To      *clientpb.Conversation
	Refusal *clientpb.Error
	Until   time.Time
}

// Refused reports that the server refused a frame that no caller is waiting for.
type Refused struct {
	What    string
	Refusal *clientpb.Error
}

// Changed reports that the phase changed.
type Changed struct{ Status Status }

// Phase is the state as the application sees it.
type Phase uint8

// The phases, numbered as client.State is.
const (
	Connecting Phase = iota + 1
	Online
	Waiting
	Stopped
)

// Status of the machine.
type Status struct {
	Phase   Phase
	Reason  StopReason // with Stopped
	Err     error
	RetryAt time.Time
	User    string
	Device  uint32
	Node    string
	Unsent  int
	Limits  *clientpb.Limits
	History bool
	Cannot  Rules

	Erasures uint32
}
