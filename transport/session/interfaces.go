package session

import (
	"errors"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Conns are the connections, by id.
type Conns interface {
	// Send queues one WebSocket message; data is copied.
	Send(conn uint64, data []byte)
	// Pending is the number of bytes queued and not yet taken by the kernel.
	Pending(conn uint64) int
	// Read pauses or resumes reading from the connection.
	Read(conn uint64, r Reading)
	// Admit marks the connection as authenticated and sets its heartbeat. When the token expires,
	// or a little earlier, the connection is closed with CloseUnauthenticated.
	Admit(conn uint64, heartbeat time.Duration, expires time.Time, a Arrival)
	// Close closes the connection; a call of Gateway.Closed follows.
	Close(conn uint64, code uint16, reason string)
}

// Reading says whether a connection is read.
type Reading uint8

// The values of Reading.
const (
	Resume Reading = iota
	Pause
)

// Arrival says whether a device connected recently.
type Arrival uint8

// Back is a device that has not connected in the last few seconds; Again is one that has.
const (
	Back Arrival = iota
	Again
)

// Users are the actors of users and groups, wherever they are. An error means that
// the message was definitely not taken.
type Users interface {
	Tell(user string, msg nodepb.Input) error
}

// Identity is the device that a token authenticates.
type Identity struct {
	User    string
	Device  uint32
	Expires time.Time
	Linked  uint64 // when the device was linked, in Unix milliseconds; 0 if the token does not say
}

// ErrUndecided means that a token cannot be checked yet, for example because the signing keys
// are not loaded.
var ErrUndecided = errors.New("session: the token cannot be checked yet")

// Verifier checks tokens. The error may wrap ErrUndecided.
type Verifier interface {
	Identify(token string) (Identity, error)
}
