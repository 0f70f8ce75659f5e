package session

import (
	"slices"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/cost"
	"github.com/rookery-im/rookery/transport/frames"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// state of a session.
type state uint8

const (
	greeting state = iota
	attaching
	attached
	turnedAway // hello came too soon; nothing is read any more
	closing
)

func (s state) String() string {
	return [...]string{"greeting", "attaching", "attached", "turned away", "closing"}[s]
}

// stream says how entries reach an attached session.
type stream uint8

const (
	// pulling: a Page is under way.
	pulling stream = iota
	// lagging: entries wait until the connection has room, or stand behind a gap.
	lagging
	// paced: entries that are written again wait for their rate, see redelivery.
	paced
	// live: entries are pushed as they come.
	live
)

func (s stream) String() string { return [...]string{"pulling", "lagging", "paced", "live"}[s] }

// session is one connection.
type session struct {
	// Immutable.
	conn   uint64
	enc    frames.Encoding
	bearer string

	state  state
	stream stream
	// leaving: GoAway was said.
	leaving bool
	// drained is set once the frame of that name was written.
	drained bool
	// later: hello was refused for the moment.
	later bool
	// full: no copies for the user's other devices are taken.
	full bool
	// resting: it is not read until it has made up for its effort.
	resting bool
	// broken frames said before hello.
	broken uint8
	bond   bond

	user    string
	device  uint32
	renewed uint32         // times that it asked to be attached again
	number  uint64         // of the session, as the user's actor gave it
	from    *nodepb.Origin // made of these, see origin
	sends   uint64         // numbers given to sends
	ref     uint32         // of hello
	// heartbeat granted.
	heartbeat time.Duration

	waited      uint32 // entries written before drained
	redelivered uint32 // bytes of them that have counted, see redelivery

	written uint64 // last seq written; before that, where a stream is to begin
	cursor  uint64 // acked, as far as told
	backlog uint64 // last seq of the mailbox when the session attached
	after   uint64 // highest time delivered
	others  []uint32

	out       []byte       // frames to be sent
	dirty     bool         // by the next flush
	anonymous *cost.Budget // before hello; nil until something is charged
	busy      *activity    // nil for a session that has sent nothing since it woke

	greeted int64  // when it last said hello, or was refused; see Gateway.clock
	place   int    // in Gateway.awake
	touched uint32 // the sweep before which something happened
}

// waits says whether what a deadline is for is still open.
func (s *session) waits(d deadline) bool {
	switch {
	case d.tag == helloTag:
		return s.state == attaching && d.at == s.greeted
	case d.tag == againTag:
		return s.state == greeting && d.at == s.greeted
	case s.busy == nil:
		return false
	case d.tag == heldTag:
		return s.busy.oldest(d.at)
	}
	_, open := s.busy.find(d.tag)
	return open
}

// oldest says whether a frame that was held when it was read, by then, is
// still held or not decoded, or a send among them still open.
func (a *activity) oldest(read int64) bool {
	if len(a.held) > 0 && a.held[0].read <= read || a.undecoded != nil && a.undecoded.read <= read {
		return true
	}
	for _, p := range a.pending {
		if p.read <= read && p.read != p.at {
			return true
		}
	}
	return false
}

// ended says that nothing the client says counts any more.
func (s *session) ended() bool { return s.state == closing || s.state == turnedAway }

// next numbers a send; its tag is the lower half, but for what means no send.
func (s *session) next() (tag uint32) {
	s.sends++
	for uint32(s.sends) == helloTag || uint32(s.sends) >= againTag {
		s.sends++
	}
	return uint32(s.sends)
}

// origin stamps what the session says to actors. Nobody changes it: a change
// of the session makes another.
func (s *session) origin() *nodepb.Origin {
	if o := s.from; o == nil || o.GetSession() != s.number || o.GetDevice() != s.device || o.GetUser() != s.user {
		s.from = &nodepb.Origin{Conn: s.conn, User: s.user, Device: s.device, Session: s.number}
	}
	return s.from
}

// watch of a user by a session.
type watch struct {
	ref    uint32 // of the frame that asked for it, until what is shown has answered that
	queued bool   // it is among the renewals
}

// activity is the part of a session that an idle one does not need.
type activity struct {
	pending []pending // by number, the end of room
	room    []pending // a spare one while there are some
	chains  chains
	watched map[string]watch
	// held are frames read past the bound of sends in flight, or before welcome.
	held []heldFrame
	// undecoded follows them, see putOff.
	undecoded *undecoded
	// barrier: Devices of this epoch is confirmed once open, the sends stamped
	// before it, are decided.
	barrier barrier
	reads   *reads // lately
	*allowance
}

// find the place of a send among those that are pending. Mostly it is the first.
func (a *activity) find(tag uint32) (int, bool) {
	if len(a.pending) == 0 || uint32(a.pending[0].number) == tag {
		return 0, len(a.pending) > 0
	}
	return slices.BinarySearchFunc(a.pending, tag, func(p pending, tag uint32) int {
		return int(int32(uint32(p.number) - tag)) // tags wrap around
	})
}

// add a send to those that are pending. They lie side by side: to look at each in a place of its
// own is to wait for memory each time.
func (a *activity) add(p pending, from *spare) {
	if n := len(a.pending); n == cap(a.pending) {
		switch {
		case a.room == nil:
			a.room = from.newRoom()
		case 4*n > 3*len(a.room):
			a.room = make([]pending, 2*len(a.room))
		}
		a.pending = a.room[:copy(a.room, a.pending)]
	}
	a.pending = append(a.pending, p)
}

// take a send out of those that are pending; the older ones move up.
func (a *activity) take(i int, to *spare) pending {
	p := a.pending[i]
	copy(a.pending[1:], a.pending[:i])
	if a.pending = a.pending[1:]; len(a.pending) == 0 {
		to.keepRoom(a.room)
		a.pending, a.room = nil, nil
	}
	return p
}

// chains of a session, by peer. Most have one at a time, and need no map.
type chains struct {
	peer   string
	first  *chain // with peer, or nil
	others map[string]*chain
}

func (cs *chains) len() int {
	if cs.first == nil {
		return len(cs.others)
	}
	return 1 + len(cs.others)
}

func (cs *chains) get(peer string) *chain {
	if cs.first != nil && cs.peer == peer {
		return cs.first
	}
	return cs.others[peer]
}

// add the chain of a peer that has none.
func (cs *chains) add(peer string, c *chain) {
	switch {
	case cs.first == nil:
		cs.peer, cs.first = peer, c
	case cs.others == nil:
		cs.others = map[string]*chain{peer: c}
	default:
		cs.others[peer] = c
	}
}

func (cs *chains) remove(peer string) {
	if cs.first != nil && cs.peer == peer {
		cs.peer, cs.first = "", nil
		return
	}
	delete(cs.others, peer)
}

type barrier struct {
	epoch uint64
	upTo  uint64
	open  int
}

type heldFrame struct {
	frame *clientpb.ClientFrame
	fault *nodepb.Fault
	read  int64 // see Gateway.clock
}

// pending is a send that awaits its answer.
type pending struct {
	ref      uint32
	id       [16]byte
	peer     string
	number   uint64
	previous uint64
	at       int64 // when it was stamped, see Gateway.clock
	read     int64 // when it was read; earlier where it was held
	doomed   bool  // one before it was refused retryably
}

// chain is the sequence of a session's sends to one user.
type chain struct {
	last     uint64 // number of the last send that was not finally refused
	inFlight int
	// blocked is the id that was refused retryably and has to come first.
	blocked   [16]byte
	isBlocked bool
}

// refused takes the refusal of a send, which is no longer pending, into its
// chain. After a retryable one what was stamped behind the send is refused as
// well, maybe long after all of it was sent again: that is no news.
func (a *activity) refused(c *chain, p *pending, f *nodepb.Fault) {
	switch {
	case !f.GetRetryable():
		if c.last == p.number {
			c.last = p.previous
		}
		a.unlink(p)
	case !p.doomed:
		// The chain is blocked by nothing earlier, or the send were doomed.
		c.blocked, c.isBlocked = p.id, true
		c.last = p.previous
		for i := range a.pending {
			if later := &a.pending[i]; later.peer == p.peer && later.number > p.number {
				later.doomed = true
			}
		}
	}
}

func (g *Gateway) activity(s *session) *activity {
	if s.busy == nil {
		s.busy = &activity{allowance: g.allow(s)}
	}
	return s.busy
}
