package route

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// ErrNoLeader means that a request was refused because its shard has had no known
// leader for SuspectAfter (or HandOverWithin), or has none while this node is in a minority.
// Otherwise a shard without a leader gives fault.ErrLeaderChanged.
var ErrNoLeader = errors.New("route: the shard has no known leader")

// Kind is the type of a batch.
type Kind uint8

const (
	KindRequests Kind = iota
	KindDeliveries
	KindRelay
	KindHeartbeat
	KindHeartbeatIdle // an unchanged heartbeat, which does not wake its receiver
)

func (k Kind) String() string {
	return [...]string{"requests", "deliveries", "relay", "heartbeat", "idle heartbeat"}[k]
}

// Transport carries batches to other nodes.
type Transport interface {
	// NewMessage starts a batch of a kind, with capacity for size bytes.
	NewMessage(k Kind, size int) []byte
	// Send sends a batch that arrives once and in order while both nodes run, or else
	// is passed to Router.Undelivered. An error means that it was not accepted.
	Send(to string, batch []byte) error
	// SendSoon is Send, but the batch may wait up to limits.LinkDelay for another.
	SendSoon(to string, batch []byte) error
	// SendUnreliable sends a batch that may be lost.
	SendUnreliable(to string, batch []byte)
}

// Members maps between node ids and node numbers.
type Members interface {
	Number(node string) (uint16, bool)
	Node(number uint16) (string, bool)
	// Others returns the members that exchange heartbeats with this node. The caller does not change the slice.
	Others() []string
}

// Clocks compares the nodes' wall clocks, which their heartbeats carry in Unix milliseconds.
type Clocks interface {
	Vote() uint64
	Heard(node uint16, vote uint64)
}

// LocalShards are the shards that have a replica on this node.
type LocalShards interface {
	// Leads reports whether this node leads the shard, and its current or last term here.
	Leads(shard uint32) (term uint64, leads bool)
	// Tell passes an input to an actor. An error means that it was definitely refused.
	Tell(shard uint32, user string, in nodepb.Input) error
	// Receive accepts a message from a shard on another node.
	Receive(m *wirepb.RelayMessage)
	// EvictStale makes the shards gradually forget the connections that are stale.
	EvictStale(stale func(conn Conn) bool)
	// Evicted reports whether they have finished, and will send those connections
	// nothing more.
	Evicted() bool
}

// Receiver accepts deliveries for this node's connections.
type Receiver interface {
	Deliver(conn Conn, msg proto.Message)
	// Lost means that the user's actor has forgotten or refused the connection's
	// attachment or watch.
	Lost(conn Conn, user string)
	// Unknown means that a request of the connection may or may not have been applied.
	Unknown(conn Conn)
}

// Sessions is notified of events that affect all users of some shards.
type Sessions interface {
	// LeaderChanged means that their actors have forgotten all attachments and watches, and may
	// be on another node.
	LeaderChanged(affected func(user string) bool)
	// Unsure means that unanswered requests from before that time have an unknown outcome.
	Unsure(affected func(user string) bool, before time.Time)
	// Unreachable means that their shards have had no known leader for UnreachableAfter.
	Unreachable(affected func(user string) bool)
}

// Config configures a Router. Follows, Load, Log and Metrics are optional. Open and
// the Hub can supply the fields that are not known at first.
type Config struct {
	Prefix      IDPrefix
	Incarnation uint64
	Shards      uint32
	ShardOf     func(user string) uint32
	Now         func() time.Time
	Transport   Transport
	Members     Members
	Local       LocalShards
	Receiver    Receiver
	Sessions    Sessions
	// Follows returns the leader and term that the local replica of a shard follows,
	// if it has heard from that leader recently.
	Follows func(shard uint32) (node uint16, term uint64, ok bool)
	// Base, if set, returns what the holder of a number adds to its incarnation; see numbers.go.
	Base func(number uint16) uint64
	// Relayed, if set, selects the nodes whose load this one passes on; see loads.go.
	Relayed func(number uint16) bool
	// SampleLink, if set, measures the link to a node.
	SampleLink func(node string) LinkSample
	Load       func() Load
	Clocks     Clocks // optional
	Log        *slog.Logger
	Metrics    *Metrics
}

// Router carries requests to actors, deliveries to connections and messages to
// shards, on whichever node they are. A Hub shares it among the loops, and each calls it through its Port.
type Router struct {
	cfg       Config
	self      uint16
	loops     int // of this node
	directory *Directory

	// Output to other nodes.
	out           map[uint16]*outgoing
	order         []*outgoing     // the values of out, in a fixed order
	delivery      wirepb.Delivery // reused for encoding
	heartbeatSeq  uint64
	lastHeartbeat time.Time
	newLeadership bool // since the last heartbeat

	// Liveness.
	unevicted    map[uint16]uint64    // per node, a bit for each old incarnation that actors may still know
	expired      map[uint16]bool      // nodes that have been silent for ExpireAfter
	exited       map[uint16]time.Time // when a node was reported to have exited, until it is heard again
	lastRun      time.Time            // when this node was last seen running
	runningSince time.Time            // the end of its last pause of SuspectAfter
	epoch        uint32               // see epoch.go
	leaseLapsed  bool                 // some shard may lack a confirmed leader; see lease.go

	health // see sickness.go

	// Pending notifications for sessions.
	changed map[uint32]bool
	unsure  []pendingUnsure
}

// pendingUnsure is a delayed call of Sessions.Unsure, for requests sent before at.
type pendingUnsure struct {
	shards  map[uint32]bool
	at, due time.Time
}

// responseGrace is how long responses from a leader that stepped down cleanly may
// still be in transit. Giving up earlier would make outcomes unknown needlessly.
const responseGrace = 500 * time.Millisecond

// New returns a Router that knows no leaders.
func New(cfg Config) *Router {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Metrics == nil {
		cfg.Metrics = NewMetrics(nil)
	}
	now := cfg.Now()
	return &Router{
		cfg: cfg, self: cfg.Prefix.Node(), directory: NewDirectory(cfg.Shards, now),
		out: map[uint16]*outgoing{}, unevicted: map[uint16]uint64{}, expired: map[uint16]bool{}, changed: map[uint32]bool{},
		lastRun: now, runningSince: now, epoch: 1, loops: 1, exited: map[uint16]time.Time{},
		health: health{links: map[uint16]*link{}},
	}
}

// Open sets the id prefix and shard count if Config lacked them. Until then the
// Router does not talk to other nodes.
func (x *Router) Open(stamp IDPrefix, shards uint32) {
	x.cfg.Prefix, x.cfg.Shards, x.self = stamp, shards, stamp.Node()
	x.directory = NewDirectory(shards, x.cfg.Now())
}

// Tell sends an input to a user's actor on any node. An error means that it was
// definitely refused. If another node rejects it later, the connection gets a refusal,
// as if from the actor. Essential inputs also go to a leader that is suspect or reported dead,
// because nothing would repeat them if it is still leading.
func (x *Router) Tell(user string, in nodepb.Input) error {
	shard := x.shardFor(user, in)
	if term, leads := x.cfg.Local.Leads(shard); leads {
		if term != x.directory.Term(shard) {
			x.directory.Confirm(shard, x.self, term, x.cfg.Now())
			x.reportLeaderChanges() // before any request of the new term
		}
		if err := x.leaseError(in); err != nil {
			return err
		}
		return x.cfg.Local.Tell(shard, user, in)
	}

	// The shard is led elsewhere. Find its leader.
	now := x.cfg.Now()
	x.detectPause(now)
	to, _, ok := x.directory.Leader(shard, now)
	if !ok && in.Traits().Essential {
		to, ok = x.directory.LastOrExited(shard), true
	}
	if to == 0 || to == x.self || !ok {
		if x.expectsLeader(shard, now) {
			return fault.ErrLeaderChanged
		}
		return ErrNoLeader
	}
	if err := x.leaseError(in); err != nil {
		return err
	}

	// Add the input to the round's batch for that node.
	if m, ok := in.(*nodepb.Send); ok {
		m.Term = x.senderTerm(m) // see epoch.go
	}
	req, ok := toRequest(user, in)
	if !ok {
		return errEncode
	}
	x.cfg.Metrics.Requests.Inc()
	return x.enqueue(x.peer(to), KindRequests, requestsField, req)
}

// expectsLeader reports whether a shard without a known leader should soon have one, so that a request can wait for it.
func (x *Router) expectsLeader(shard uint32, now time.Time) bool {
	handingOver := x.directory.HandingOver(shard, now) && len(x.cfg.Members.Others()) > 0
	return (handingOver || x.directory.ConfirmedRecently(shard, now)) && x.hearsMajority(now)
}

// senderTerm returns the known term of the sending user's own shard.
func (x *Router) senderTerm(m *nodepb.Send) uint64 {
	return x.directory.Term(x.cfg.ShardOf(m.GetOrigin().GetUser()))
}

// Deliver sends the output of a local actor to its connection.
func (x *Router) Deliver(shard uint32, conn Conn, msg proto.Message) {
	if a, ok := msg.(*nodepb.Answer); ok {
		conn = a.GetRequest()
	}
	if x.cfg.Prefix.Ours(conn) {
		x.cfg.Receiver.Deliver(conn, msg)
		return
	}
	if !setDelivery(&x.delivery, msg) {
		x.cfg.Metrics.drop(dropKind)
		return
	}
	x.deliver(shard, conn)
}

// Lost tells a connection that the user's actor has forgotten it.
func (x *Router) Lost(shard uint32, conn Conn, user string) {
	if x.cfg.Prefix.Ours(conn) {
		x.cfg.Receiver.Lost(conn, user)
		return
	}
	x.delivery.Body = &wirepb.Delivery_Lost{Lost: &wirepb.Lost{User: user}}
	x.deliver(shard, conn)
}

// Unknown tells a connection that the outcome of its request is unknown.
func (x *Router) Unknown(shard uint32, conn Conn) {
	if x.cfg.Prefix.Ours(conn) {
		x.cfg.Receiver.Unknown(conn)
		return
	}
	x.delivery.Body = &wirepb.Delivery_Unknown{Unknown: &wirepb.Unknown{}}
	x.deliver(shard, conn)
}

// BecameLeader records that this node now leads the shard. The next Flush announces
// it.
func (x *Router) BecameLeader(shard uint32) {
	if term, leads := x.cfg.Local.Leads(shard); leads {
		x.directory.Confirm(shard, x.self, term, x.cfg.Now())
		x.newLeadership = true
	}
}

// PeerExited records that a node's process has exited. Its shards have no leader,
// and its open requests will get no response: everything it sent has been received.
func (x *Router) PeerExited(node string) {
	number, ok := x.cfg.Members.Number(node)
	if !ok || number == x.self || x.cfg.Shards == 0 {
		return
	}
	x.exited[number] = x.cfg.Now()
	if led := x.directory.Exited(number); len(led) > 0 {
		x.cfg.Sessions.Unsure(x.usersOf(set(led)), x.cfg.Now())
	}
}

// Leaderless returns the number of shards without a known leader.
func (x *Router) Leaderless() (n int) {
	now := x.cfg.Now()
	for shard := uint32(1); shard <= x.cfg.Shards; shard++ {
		if _, _, ok := x.directory.Leader(shard, now); !ok {
			n++
		}
	}
	return n
}

// UnreachablePeers returns the number of other members without a recent heartbeat.
func (x *Router) UnreachablePeers() (n int) {
	now := x.cfg.Now()
	for _, node := range x.cfg.Members.Others() {
		if number, ok := x.cfg.Members.Number(node); !ok || x.directory.Suspect(number, now) {
			n++
		}
	}
	return n
}

// Left tells all nodes that the shard's term has ended here.
func (x *Router) Left(shard uint32) {
	term, _ := x.cfg.Local.Leads(shard)
	x.directory.Left(shard, x.self, term)
	x.changed[shard] = true
	for _, node := range x.cfg.Members.Others() {
		if number, ok := x.cfg.Members.Number(node); ok {
			x.delivery.Body = &wirepb.Delivery_Left{Left: &wirepb.Left{}}
			x.deliverTo(number, shard, 0, term)
		}
	}
}

// deliver sends x.delivery to the node of a connection. It drops it if the run of the node that had the connection may have ended.
func (x *Router) deliver(shard uint32, conn Conn) {
	term, _ := x.cfg.Local.Leads(shard)
	number := Node(conn)
	incarnation := x.directory.Incarnation(number)
	ofCurrentRun := number != x.self && incarnation != 0 && sameIncarnation(conn, incarnation) && !x.ambiguous(number)
	if !ofCurrentRun {
		x.cfg.Metrics.drop(dropEnded)
		x.delivery.Body = nil
		return
	}
	x.deliverTo(number, shard, conn, term)
}

func (x *Router) deliverTo(number uint16, shard uint32, conn Conn, term uint64) {
	d := &x.delivery
	d.Conn, d.Shard, d.Term = conn, shard, term
	x.cfg.Metrics.Deliveries.Inc()
	if err := x.enqueue(x.peer(number), KindDeliveries, deliveriesField, d); err != nil {
		x.cfg.Log.Error("cannot encode a delivery", "err", err)
		x.peer(number).needsResync = true
	}
	d.Body = nil
}

// Forward sends a message to a shard that another node leads. It may be lost, and
// shards then repeat it.
func (x *Router) Forward(shard uint32, l *wirepb.RelayMessage) {
	to, _, ok := x.directory.Leader(shard, x.cfg.Now())
	if !ok || to == x.self || x.enqueue(x.peer(to), KindRelay, relayField, l) != nil {
		x.cfg.Metrics.drop(dropRelay)
	}
}

// rejectionFault is the refusal of a request whose leader is busy, or leads no more.
func rejectionFault(busy bool) *nodepb.Fault {
	if !busy {
		return fault.LeaderChanged()
	}
	return fault.New(fault.Unavailable, "", "the shard's leader is unreachable; try again")
}

// refuse tells a local connection that its request changed nothing.
func (x *Router) refuse(conn Conn, kind wirepb.Rejected_Kind, tag uint64, user string, f *nodepb.Fault) {
	x.cfg.Metrics.Refused.Inc()
	switch kind {
	case wirepb.Rejected_SEND:
		x.cfg.Receiver.Deliver(conn, &nodepb.Refused{Tag: uint32(tag), Fault: f})
	case wirepb.Rejected_ATTACH:
		x.cfg.Receiver.Deliver(conn, &nodepb.Attached{Tag: uint32(tag), Error: f})
	case wirepb.Rejected_ASK:
		x.cfg.Receiver.Deliver(conn, &nodepb.Answer{Request: tag, Body: &nodepb.Answer_Fault{Fault: f}})
	case wirepb.Rejected_OTHER:
		x.cfg.Receiver.Lost(conn, user)
	}
}

// Leader returns the shard's leader, as far as it is known.
func (x *Router) Leader(shard uint32) (node uint16, term uint64, ok bool) {
	if term, leads := x.cfg.Local.Leads(shard); leads {
		return x.self, term, true
	}
	return x.directory.Leader(shard, x.cfg.Now())
}

// Succession returns a shard's latest leader change.
func (x *Router) Succession(shard uint32) Succession {
	s := x.directory.Succession(shard)
	if node, _, ok := x.Leader(shard); ok {
		s.Leader = node
	}
	return s
}

// Suspect reports whether a connection is on another node that has sent no heartbeat
// for SuspectAfter.
func (x *Router) Suspect(conn Conn) bool {
	return !x.cfg.Prefix.Ours(conn) && x.directory.Suspect(Node(conn), x.cfg.Now())
}

// LiveNodes returns the nodes with a recent heartbeat that are not draining, least loaded first.
// It omits sick nodes, unless all nodes are sick.
func (x *Router) LiveNodes() []uint16 {
	live := slices.DeleteFunc(x.directory.Nodes(x.cfg.Now()), x.directory.Draining)
	if !slices.ContainsFunc(live, func(number uint16) bool { return !x.isSick(number) }) {
		return live
	}
	return slices.DeleteFunc(live, x.isSick)
}
