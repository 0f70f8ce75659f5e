package observe

import (
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// What is the kind of an Event.
type What string

// What happens to a message. docs/reference/admin-api.md describes each.
const (
	Accepted  What = "accepted"
	Duplicate What = "duplicate"
	Refused   What = "refused"
	Unknown   What = "unknown"
	Parked    What = "parked"
	Stored    What = "stored"
	Discarded What = "discarded"
	Written   What = "written"
	Acked     What = "acked"
	Pushed    What = "pushed"
	NotPushed What = "not-pushed"
)

// What happens to a device's connection.
const (
	Connected What = "connected"
	Closed    What = "closed"
)

// What happens to a trace.
const (
	Started    What = "started"
	Unanswered What = "unanswered"
	Dropped    What = "dropped"
	Ended      What = "ended"
)

// Event is one line of a trace. No field may hold content, or other text that a user has chosen freely.
type Event struct {
	Time time.Time `json:"time"`
	Node uint16    `json:"node,omitempty"`
	What What      `json:"event"`

	// The message, as far as it is known. To is a user or a group.
	ID    string `json:"id,omitempty"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
	Order uint64 `json:"order,omitempty,string"`

	// The mailbox or the device at which it happened.
	User   string `json:"user,omitempty"`
	Device uint32 `json:"device,omitempty"`
	Seq    uint64 `json:"seq,omitempty,string"`

	Code   uint16 `json:"code,omitempty"` // with which a connection was closed
	Reason string `json:"reason,omitempty"`
	Lines  int    `json:"lines,omitempty"` // that were dropped
}

// OfSend returns an event about a send to an actor.
func OfSend(what What, to string, m *nodepb.Send, order uint64) Event {
	from := m.GetOrigin()
	return Event{
		What: what, ID: ident.MessageIDString(m.GetId()), From: from.GetUser(), To: to, Order: order,
		User: from.GetUser(), Device: from.GetDevice(),
	}
}

// OfMessage returns an event about a message as a user's mailbox has it.
func OfMessage(what What, user string, m *storepb.Message) Event {
	e := Event{What: what, ID: ident.MessageIDString(m.GetId()), From: m.GetFrom(), To: user, Order: m.GetOrder(), User: user}
	if m.GetFrom() == user || strings.HasPrefix(m.GetPeer(), ident.GroupPrefix) {
		e.To = m.GetPeer()
	}
	return e
}
