package session

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/moderation/review"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// state of a session.
type state uint8

const (
	awaitingHello state = iota
	attaching
	attached
	rejected // hello exceeded the connect rate; nothing more is read
	closing
)

func (s state) String() string {
	return [...]string{"awaiting hello", "attaching", "attached", "rejected", "closing"}[s]
}

// stream says how entries reach an attached session.
type stream uint8

const (
	// pulling: a Page has been requested.
	pulling stream = iota
	// lagging: entries wait until the connection has drained, and the pacer lets them go.
	lagging
	// live: entries are pushed as they come.
	live
	// queued: the next pull waits for space in the pullWindow.
	queued
)

func (s stream) String() string { return [...]string{"pulling", "lagging", "live", "queued"}[s] }

// session is the protocol state of one connection.
type session struct {
	// Immutable.
	conn   uint64
	enc    frames.Encoding
	bearer string

	peer peer

	state  state
	stream stream
	// leaving: goAway was written.
	leaving bool
	// redirected: that goAway has sent the device to another node, where it should be in a moment.
	redirected bool
	// drained is set once the frame of that name was written.
	drained bool
	// retryHello: the last hello was refused with a retryable error.
	retryHello bool
	// copiesFull: the user's actor accepts no more copies for the user's other devices.
	copiesFull bool
	// outdated: the device may not send, see refuseOutdated.
	outdated bool
	// throttled: reading is paused, see throttle.
	throttled bool
	// retrying: it is in retrier.conns.
	retrying bool
	// ackedLately: the client has acked since the session began or last woke.
	ackedLately bool
	// behind: entries may wait for it. It counts only while it is not registered.
	behind bool
	// closeNoted means that the closeLog has recorded why the session ended.
	closeNoted bool
	// broken counts the broken frames before hello.
	broken      uint8
	attachState attachState
	reread      reread

	user       string
	device     uint32
	generation uint32         // of the user's name, see nodepb.Origin
	reattaches uint32         // the tag of the Attach whose response counts
	number     uint64         // assigned by the user's actor
	account    uint64         // proves the user to groups, see nodepb.Attached
	secret     review.Secret  // without ExpectHook, hibernation drops it
	from       *nodepb.Origin // cached, see origin
	sends      uint64         // the last number given to a send
	ref        uint32         // of hello
	// heartbeat granted.
	heartbeat time.Duration

	waited uint32 // entries written before drained
	// skipped counts the dropped entries that the next drained reports. skippedTotal is the
	// highest Page.skipped so far.
	skipped, skippedTotal uint64

	written uint64 // last seq written; before that, where a stream is to begin
	cursor  uint64 // last seq that the client has acked
	backlog uint64 // last seq of the mailbox when the session attached
	after   uint64 // highest time delivered
	others  []uint32

	pace pace

	out       []byte    // frames to be sent
	dirty     bool      // it is in output.dirty
	anonymous *budget   // before hello; nil until something is charged
	active    *activity // nil for a session that has sent nothing since it woke

	check       *tokenCheck   // while the worker has its token
	hello       *pendingHello // while attaching
	helloAt     int64         // when its last hello was accepted or refused; see env.clock
	index       int           // in table.awake
	touched     uint32        // table.sweeps at its last event
	changesSeen uint32        // see leaderChanges.count
}

// ended reports whether the client's frames are ignored from now on.
func (s *session) ended() bool { return s.state == closing || s.state == rejected }

// origin identifies the session to actors. They share the value, so it is replaced and never
// modified.
func (s *session) origin() *nodepb.Origin {
	if o := s.from; o == nil || o.GetSession() != s.number || o.GetDevice() != s.device || o.GetUser() != s.user {
		s.from = &nodepb.Origin{Conn: s.conn, User: s.user, Device: s.device, Session: s.number, Generation: s.generation}
	}
	return s.from
}

// activity is the part of a session that an idle one does not need.
type activity struct {
	pending   []pending // sorted by number; a slice of array
	array     []pending // from the pool, while sends are pending
	sequences sequences
	watched   map[string]watch
	channels  *subscriber // nil until it subscribes
	// held are frames that wait for welcome, or for sends in flight.
	held []heldFrame
	// undecoded comes after held, see throttle.postpone.
	undecoded *undecoded
	// barrier delays the confirmation of a new device list, see sender.devices.
	barrier barrier
	reads   *reads       // recent ones
	kick    *nodepb.Kick // see Gateway.kicked
	*rateState
}

// activity returns the session's activity, and creates it if needed.
func (g *Gateway) activity(s *session) *activity {
	if s.active == nil {
		s.active = &activity{rateState: g.rates.acquire(s)}
	}
	return s.active
}
