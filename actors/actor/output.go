package actor

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/observe"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Output is the result of a step. Its mutations go into one batch, in order.
type Output struct {
	Mutations []*storepb.Mutation
	// Lazy mutations may wait up to limits.LazyDelay to share a batch with others. They may wait
	// up to limits.RideDelay if the step has no effects but Notify, unhurried Posts and those of a disconnect.
	Lazy bool
	// Receipt extends limits.LazyDelay to limits.ReceiptDelay, for a step that only records a receipt or a read.
	Receipt bool
	Effects []Effect
	// Events go to an operator's traces once the step's batch is durable. They are no Effects, so that
	// a trace neither hurries nor fills a batch.
	Events []observe.Event
	// Displaced counts the messages that the step has deleted from a history at its quota.
	Displaced int
	// Err is a failed read of Context.Rows, which stops the node, or a row that makes no sense, which
	// quarantines the actor. The output is otherwise empty, and the core takes no further step.
	Err error
}

// Effect is work that the host does for a core. Every effect but Ephemeral, Hint, Hold and a
// Tentative broadcast waits until the step's batch is durable.
type Effect interface{ effect() }

// ToConn sends a message to a session. An Answer names its request itself. The core must never
// change the message afterwards: another loop may be reading it.
type ToConn struct {
	Conn uint64
	Msg  proto.Message
}

// AnswerOnceRelayed answers a request once every step that the shard has relayed so far, for any actor, is
// durable at its destination. After limits.UnlinkWait, the request fails with outcome_unknown.
type AnswerOnceRelayed struct {
	Answer *nodepb.Answer
}

// Ephemeral sends a message to a session at once: typing, presence, signals, and an empty first page.
type Ephemeral struct {
	Conn uint64
	Msg  proto.Message
}

// ReadRows is a ToConn whose message is built from the actor's stored rows. The
// query sees the step's batch and no later one.
type ReadRows struct {
	Conn  uint64
	Query Query
	// OffLoop sends the query to a worker even if its rows are in memory.
	OffLoop bool
}

// Query builds a message from rows. It must return the error of any read. Run may be repeated off
// the loop while the actor goes on, so it must share nothing that the core changes.
type Query interface {
	Run(rows Rows) (proto.Message, error)
}

// Relay sends a step to an actor in any shard, exactly once and in order. The
// host writes it to the shard's outbox in the same batch.
type Relay struct {
	Step *storepb.Step
}

// Post sends a step to an actor in the given shard without storing it, so it may be
// lost, repeated or reordered. The step is Step, or else the result of Query.
type Post struct {
	Shard uint32
	Step  *storepb.Step
	Query Query
	// Unhurried is set if no client waits for the step; see Output.Lazy.
	Unhurried bool
}

// Hint is a Post that is sent at once, even by a leader that has been replaced. So its step may
// state only what is durable already.
type Hint struct {
	Shard uint32
	Step  *storepb.Step
}

// Notify gives an input to another actor of this shard, whose kind sets Resumes. If
// the input is lost, that actor gets a Resume.
type Notify struct {
	To    string
	Input Input
}

// Broadcast gives an input to those of the listed actors of this shard that are active
// or have an attachment. It is lost if the term ends. To must not change afterwards.
type Broadcast struct {
	To    []string
	Input Input
	// Activate gives the input to the other listed actors too.
	Activate bool
}

// Tentative is an input that a Broadcast gives before the step's batch is durable, so that the
// recipients' writes can share that batch. They are never durable without it.
type Tentative interface {
	Input
	Tentative()
}

// Acceptance is the answer to a send that came from a session, or in the REST request ask.
func Acceptance(m *nodepb.Send, ask *nodepb.Ask, sent *nodepb.Sent) ToConn {
	if ask != nil {
		return ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_Sent{Sent: sent}}}
	}
	return ToConn{Conn: m.GetOrigin().GetConn(), Msg: sent}
}

// Refusal is like Acceptance, for a send that is refused.
func Refusal(m *nodepb.Send, ask *nodepb.Ask, f *nodepb.Fault) ToConn {
	if ask != nil {
		return ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_Fault{Fault: f}}}
	}
	return ToConn{Conn: m.GetOrigin().GetConn(), Msg: &nodepb.Refused{Tag: m.GetTag(), Fault: f}}
}

// PresenceChanged notifies the sessions that watch this actor.
type PresenceChanged struct {
	Online   bool
	LastSeen uint64 // Unix milliseconds
	// Unreported changes are for watchers only, and cause no webhook.
	Unreported bool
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
func (Post) effect()            {}
func (Hint) effect()            {}
func (Notify) effect()          {}
func (Broadcast) effect()       {}
func (Relay) effect()           {}
func (PresenceChanged) effect() {}
func (AddWatch) effect()        {}
func (DropWatch) effect()       {}
func (Rewatch) effect()         {}

func (AnswerOnceRelayed) effect() {}
