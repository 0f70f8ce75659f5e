package core

import (
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Input is something that happened. The types of this file are inputs.
type Input interface{ input() }

// Tick reports that the time Next asked for has come.
type Tick struct{}

// Queue puts a message into the outbox. If Call is not 0, the result comes as an
// Answer with the same Call; otherwise it comes as an event.
type Queue struct {
	Send *clientpb.Send
	// After is the id of an earlier message. If that waits to report a refusal which concerns its conversation, Send gets the same.
	After string
	Call  uint64
	// Reply marks a bot's reply. If the mailbox is full or the conversation remains unavailable, the caller gets ErrStalled instead of
	// waiting.
	Reply bool
}

// Abandon reports that the caller no longer waits for the result.
type Abandon struct{ Call uint64 }

// Fetch asks for the next event, and says that the one before is taken. With Lend, the event
// is taken only by its Finish, so that several can be handled at once.
type Fetch struct{ Lend bool }

// Finish reports that the lent event with this ticket is taken.
type Finish struct{ Ticket uint64 }

// Unfetch cancels Fetch.
type Unfetch struct{}

// Take reports that the event handed over last is taken.
type Take struct{}

// Return puts the last delivered event, or the lent ones, back at the head of the inbox.
type Return struct{}

// Read, Typing, Watch and Signal are frames that the application wants sent.
type (
	Read struct {
		Conversation *clientpb.Conversation
		Order        uint64
	}
	Typing struct {
		Conversation *clientpb.Conversation
		On           bool
		ID, Draft    string
		KnownDevice  uint32
	}
	Watch  struct{ Users []string }
	Signal struct {
		To    *clientpb.Conversation
		Bytes []byte
		Wake  bool
	}
)

// Wake shortens a backoff, or probes the connection.
type Wake struct{}

// Token is the response to GetToken.
type Token struct {
	User   string
	Device uint32 // 0 where it is not known
	Token  string
	Life   time.Duration // by the issuer's clock; 0 if unknown

	Refresh  string // a new refresh token, or empty
	ServerID string
}

// NoToken reports that GetToken failed.
type NoToken struct {
	Method  AuthMethod
	Refused bool // the issuer refused permanently
	Gone    bool // the device is not linked any more
	Lost    bool // with Gone: nobody may have unlinked the device, so the chats stay
	Taken   bool // with Gone: another account has the user's name
	Foreign bool // the device seems to belong to another server
	After   time.Duration
	Err     error
}

// Nodes is the response to ListNodes, best node first.
type Nodes struct {
	Endpoints  []Endpoint
	Configured string // the WebSocket URL of the configured address
}

// Dialled reports that the connection is open; Frame and the like follow.
type Dialled struct{ Conn uint64 }

// Frames came in one message.
type Frames struct {
	Conn   uint64
	Frames []*clientpb.ServerFrame
}

// Pinged reports a ping from the server.
type Pinged struct{ Conn uint64 }

// Lost reports that the connection ended, or could not be opened. Code is the
// close code, 0 where there was none.
type Lost struct {
	Conn    uint64
	Code    int
	Err     error
	Refused bool // the upgrade got 503, as from a node that is full or drains
}

// Gone reports that the device is no longer linked. See NoToken for Lost.
type Gone struct {
	Lost bool
	Err  error // the server's refusal, or nil
}

// Close stops the machine gracefully.
type Close struct{}

// Broken reports that a Write failed.
type Broken struct{ Err error }

func (Tick) input()    {}
func (Queue) input()   {}
func (Abandon) input() {}
func (Fetch) input()   {}
func (Finish) input()  {}
func (Unfetch) input() {}
func (Take) input()    {}
func (Return) input()  {}
func (Read) input()    {}
func (Typing) input()  {}
func (Watch) input()   {}
func (Signal) input()  {}
func (Wake) input()    {}
func (Token) input()   {}
func (NoToken) input() {}
func (Nodes) input()   {}
func (Dialled) input() {}
func (Frames) input()  {}
func (Pinged) input()  {}
func (Lost) input()    {}
func (Gone) input()    {}
func (Close) input()   {}
func (Broken) input()  {}
