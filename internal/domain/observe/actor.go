package observe

import (
	"errors"
	"time"
)

// ErrNoActor means that an id belongs to nobody.
var ErrNoActor = errors.New("there is no such user, group or other actor")

// The states of an Actor.
const (
	Active      = "active"
	Loading     = "loading"    // waits for the disk
	Restarting  = "restarting" // after a panic
	Hibernated  = "hibernated"
	Quarantined = "quarantined"
)

// Actor is what the leader of a shard knows of an actor without running its code.
type Actor struct {
	Place
	Term     uint64    `json:"term"`
	State    string    `json:"state"`
	Sessions []Session `json:"sessions"`
	Inputs   int       `json:"waitingInputs"` // queued in memory
	Entries  Size      `json:"entries"`       // of its mailbox or log
	Size     Size      `json:"size"`          // of all that the actor stores
	// ReadError says why Entries and Size are incomplete.
	ReadError string `json:"readError,omitempty"`
	LastFault *Fault `json:"lastFault,omitempty"` // if this leader has seen one
}

// Session is a connection or a long poll that is attached to an actor.
type Session struct {
	Conn      uint64 `json:"-"`
	Node      uint16 `json:"node"`
	Transport string `json:"transport"` // websocket, stream or poll
}

// Size counts rows, and the bytes of their keys and values.
type Size struct {
	Rows  int  `json:"rows"`
	Bytes int  `json:"bytes"`
	More  bool `json:"more,omitempty"` // counting stopped: at 50,000 rows or 32 MiB, or for a branch at 3,125 rows or 2 MiB
}

// Fault is an actor's last failure. The fields after At belong to a quarantine.
type Fault struct {
	Cause   string    `json:"cause"`
	At      time.Time `json:"at"`
	Since   time.Time `json:"since,omitzero"`
	RetryAt time.Time `json:"retryAt,omitzero"`
	Parked  int       `json:"parked"` // updates from other actors
}

// Details is the response of GET /v1/actors/{id}.
type Details struct {
	Actor
	Branches   []Actor   `json:"branches,omitempty"`
	Unanswered []Failure `json:"unanswered"`
}

// Quarantine is the response of GET /v1/actors:quarantined, or one node's part of it.
type Quarantine struct {
	Actors     []QuarantinedActor `json:"actors"`
	Total      int                `json:"total"`
	Unanswered []Failure          `json:"unanswered"`
}

// QuarantinedActor is an item of a Quarantine.
type QuarantinedActor struct {
	Place
	Fault
}
