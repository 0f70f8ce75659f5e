package history

import (
	"fmt"
	"io"
	"sync"
)

// Device is one device of one user.
type Device struct {
	User string
	N    uint32
}

func (d Device) String() string { return fmt.Sprintf("%s/%d", d.User, d.N) }

// Event is something that a device did or received.
type Event interface{ device() Device }

// The events. Conn numbers a device's connections. To and Peer name a user or a group.
type (
	// Connecting is recorded before a hello with this hello.acked.
	Connecting struct {
		Device Device
		Conn   int
		Acked  uint64
	}
	// Resuming is recorded before requesting a stream, or the first of several polls, that
	// starts after this seq. Unlike hello.acked, it acks nothing.
	Resuming struct {
		Device Device
		Conn   int
		After  uint64
	}
	// Drained means that the server has sent everything that was stored for the device when
	// this connection began.
	Drained struct {
		Device Device
		Conn   int
	}
	// Skipped is recorded before a Drained that reports dropped entries.
	Skipped struct {
		Device Device
		Count  uint64
	}
	// Sending is recorded before each attempt at a send.
	Sending struct {
		Device  Device
		ID, To  string
		Payload string
	}
	// Sent means that the server accepted the message.
	Sent struct {
		Device      Device
		ID, To      string
		Order, Time uint64
		Duplicate   bool
	}
	// Refused means that a send got an error.
	Refused struct {
		Device    Device
		ID, Code  string
		Retryable bool
	}
	// Delivered means that a message arrived. Peer is the conversation as this user sees it.
	Delivered struct {
		Device      Device
		Conn        int
		Seq         uint64
		ID          string
		From        Device
		Peer        string
		Order, Time uint64
		Payload     string
	}
	// Acking is recorded before an ack.
	Acking struct {
		Device Device
		Seq    uint64
	}
	// Acked means that the server confirmed an ack as durable.
	Acked struct {
		Device Device
		Seq    uint64
	}
	// Reading is recorded before a read.
	Reading struct {
		Device Device
		Peer   string
		Order  uint64
	}
	// Receipt means that a receipt arrived.
	Receipt struct {
		Device          Device
		Conn            int
		Seq             uint64
		Peer, By        string
		Delivered, Read uint64
	}
	// GroupEvent means that a change of a group arrived. Users are those added or removed.
	GroupEvent struct {
		Device      Device
		Conn        int
		Seq         uint64
		Group       string
		Order, Time uint64
		Change      Change
		Users       []string
	}
	// ChangingMember is recorded before the first attempt to add or remove a member. A device
	// makes one such change of a group at a time.
	ChangingMember struct {
		Device Device
		Group  string
	}
	// ChangedMember means that the server confirmed that User is, or is not, a member.
	ChangedMember struct {
		Device      Device
		Group, User string
		Member      bool
	}
)

// Change is what a GroupEvent does to the members.
type Change string

// The changes.
const (
	Added   Change = "added" // also by creating the group
	Removed Change = "removed"
	Deleted Change = "deleted"
	Updated Change = "updated" // settings or roles
)

func (e Connecting) device() Device { return e.Device }
func (e Resuming) device() Device   { return e.Device }
func (e Drained) device() Device    { return e.Device }
func (e Skipped) device() Device    { return e.Device }
func (e Sending) device() Device    { return e.Device }
func (e Sent) device() Device       { return e.Device }
func (e Refused) device() Device    { return e.Device }
func (e Delivered) device() Device  { return e.Device }
func (e Acking) device() Device     { return e.Device }
func (e Acked) device() Device      { return e.Device }
func (e Reading) device() Device    { return e.Device }
func (e Receipt) device() Device    { return e.Device }

func (e GroupEvent) device() Device     { return e.Device }
func (e ChangingMember) device() Device { return e.Device }
func (e ChangedMember) device() Device  { return e.Device }

// Recorder collects the events of all devices; safe for concurrent use.
type Recorder struct {
	mu     sync.Mutex
	events []Event
}

// Add appends an event.
func (r *Recorder) Add(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, e)
}

// Events returns the events recorded so far.
func (r *Recorder) Events() []Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.events[:len(r.events):len(r.events)]
}

// Write prints one event per line, for debugging.
func Write(w io.Writer, events []Event) error {
	for i, e := range events {
		if _, err := fmt.Fprintf(w, "%6d %-12s %T%+v\n", i, e.device(), e, e); err != nil {
			return err
		}
	}
	return nil
}
