package actor

import (
	"google.golang.org/protobuf/proto"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Output is the result of a step. Its mutations go into one batch, in order.
type Output struct {
	Mutations []*storepb.Mutation
	// Lazy mutations may wait up to limits.LazyDelay to share a batch with others.
	Lazy    bool
	Effects []Effect
}

// Effect is work that the host does for a core. Every effect but Ephemeral
// waits until the step's batch is durable.
type Effect interface{ effect() }

// ToConn sends a message to a session. An Answer names its request itself.
type ToConn struct {
	Conn uint64
	Msg  proto.Message
}

// Ephemeral sends a message to a session at once: typing, presence, signals.
type Ephemeral struct {
	Conn uint64
	Msg  proto.Message
}

// ReadRows is a ToConn whose message is built from the actor's stored rows. The
// query sees the step's batch and no later one.
type ReadRows struct {
	Conn  uint64
	Query Query
}

// Query builds a message from rows. An error means a damaged store.
type Query interface {
	Run(rows Rows) (proto.Message, error)
}

// Relay sends a step to an actor in any shard, exactly once and in order. The
// host writes it to the shard's outbox in the same batch.
type Relay struct {
	Step *storepb.Step
}

// PresenceChanged notifies the sessions that watch this actor.
type PresenceChanged struct {
	Online   bool
	LastSeen uint64 // Unix milliseconds
}

// AddWatch makes a session a watcher of this actor.
type AddWatch struct {
	Conn    uint64
	Watcher string
	// Shown watchers are notified of changes.
	Shown bool
	// Again updates an existing watch and adds none.
	Again bool
}

// DropWatch ends the watch of one session.
type DropWatch struct{ Conn uint64 }

// Rewatch repeats the nodepb.Watch of each session of User, or of every watcher
// if User is empty, because what they may see has changed.
type Rewatch struct{ User string }

func (ToConn) effect()          {}
func (Ephemeral) effect()       {}
func (ReadRows) effect()        {}
func (Relay) effect()           {}
func (PresenceChanged) effect() {}
func (AddWatch) effect()        {}
func (DropWatch) effect()       {}
func (Rewatch) effect()         {}
