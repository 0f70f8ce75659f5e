package mux

// Kind is the first byte of every message between nodes.
type Kind byte

// The values are part of the protocol between nodes: add new kinds at the end.
const (
	Raft          Kind = 1 + iota // unreliable: one round's Raft messages of all groups
	Heartbeat                     // unreliable: a node's load and the shards that it leads
	Requests                      // inputs for actors
	Deliveries                    // outputs of actors for connections
	Relay                         // messages from shard to shard
	Control                       // joining, views, requests to the meta group
	Snapshot                      // snapshot chunks and their acks
	RaftIdle                      // like Raft, but only heartbeats: does not wake the loop
	HeartbeatIdle                 // like Heartbeat, but unchanged: does not wake the loop
	kinds
)

// String returns the kind's label in metrics. The labels are released and stay.
func (k Kind) String() string {
	if k == 0 || k >= kinds {
		return "unknown"
	}
	return [...]string{"", "raft", "beacon", "words", "deliveries", "mail", "control", "snapshot", "calm", "pulse"}[k]
}

// NewMessage starts a message of kind k with capacity for size more bytes. The
// caller appends the payload.
func NewMessage(k Kind, size int) []byte { return append(make([]byte, 0, size+1), byte(k)) }

func kindOf(msg []byte) Kind {
	if len(msg) == 0 || Kind(msg[0]) >= kinds {
		return 0
	}
	return Kind(msg[0])
}
