package session

import (
	"slices"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// pending is a send that awaits its answer.
type pending struct {
	ref      uint32
	id       [16]byte
	peer     string
	number   uint64
	previous uint64
	at       int64 // when it was forwarded, see env.clock
	read     int64 // when it was read; earlier than at if it was held
	reviewed int64 // when the rules and the hook released the send, or 0
	doomed   bool  // one before it was refused retryably
	inReview bool  // it has had no attempt yet, see reviews

	// See retrier.
	send     *nodepb.Send
	index    uint32 // sequence.count when it was added
	tried    int64  // when its last attempt began
	waiting  bool   // it has no open attempt
	unsure   bool   // an attempt was lost
	hopeless bool   // its last attempt found the shard unavailable, and not just changing leader
}

// open returns how many seconds the send has been in flight.
func (p *pending) open(clock int64) float64 { return float64(clock-p.at) / 1e6 }

// find returns the index of a pending send. Usually it is the first.
func (a *activity) find(tag uint32) (int, bool) {
	if len(a.pending) == 0 || uint32(a.pending[0].number) == tag {
		return 0, len(a.pending) > 0
	}
	return slices.BinarySearchFunc(a.pending, tag, func(p pending, tag uint32) int {
		return int(int32(uint32(p.number) - tag)) // tags wrap around
	})
}

// get returns a pending send, or nil. The pointer is valid until the next add or take.
func (a *activity) get(tag uint32) *pending {
	if i, ok := a.find(tag); ok {
		return &a.pending[i]
	}
	return nil
}

// add appends a pending send. They are stored by value, because separate objects cost a cache
// miss each.
func (a *activity) add(p pending, from *pools) {
	if n := len(a.pending); n == cap(a.pending) {
		switch {
		case a.array == nil:
			a.array = from.getArray()
		case 4*n > 3*len(a.array):
			a.array = make([]pending, 2*len(a.array))
		}
		a.pending = a.array[:copy(a.array, a.pending)]
		clear(a.array[n:])
	}
	a.pending = append(a.pending, p)
}

// take removes a pending send by moving the older ones up.
func (a *activity) take(i int, to *pools) pending {
	p := a.pending[i]
	copy(a.pending[1:], a.pending[:i])
	a.pending[0].send = nil // the array must not keep the payload alive
	if a.pending = a.pending[1:]; len(a.pending) == 0 {
		to.putArray(a.array)
		a.pending, a.array = nil, nil
	}
	return p
}

// sequence tracks the order of a session's sends to one user or group.
type sequence struct {
	last     uint64 // number of the last send that was not permanently refused
	inFlight int
	// blocked is the id that was refused with a retryable error and must be sent next.
	blocked   [16]byte
	isBlocked bool
	inReview  int32 // the last ones of inFlight, see reviews

	// See retrier.
	waiting int    // of inFlight
	count   uint32 // of all its sends
	stalled bool
}

// refused updates a sequence for a refused send, which is no longer pending. After a retryable
// refusal the sends behind it are refused too, perhaps long after the client has repeated
// them; those refusals are ignored.
func (a *activity) refused(c *sequence, p *pending, f *nodepb.Fault) {
	switch {
	case !f.GetRetryable():
		if c.last == p.number {
			c.last = p.previous
		}
		a.unlink(p)
	case !p.doomed:
		// No earlier send blocks the sequence, or this one would be doomed.
		c.blocked, c.isBlocked = p.id, true
		c.last = p.previous
		for i := range a.pending {
			if later := &a.pending[i]; later.peer == p.peer && later.number > p.number {
				later.doomed = true
			}
		}
	}
}

// unlink removes a permanently refused send as the predecessor of later ones.
func (a *activity) unlink(gone *pending) {
	for i := range a.pending {
		if p := &a.pending[i]; p.peer == gone.peer && p.previous == gone.number {
			p.previous = gone.previous
		}
	}
}

// sequences holds a session's sequences by peer. Most sessions have one at a time and need no
// map.
type sequences struct {
	peer   string
	first  *sequence // with peer, or nil
	others map[string]*sequence
}

func (cs *sequences) len() int {
	if cs.first == nil {
		return len(cs.others)
	}
	return 1 + len(cs.others)
}

func (cs *sequences) get(peer string) *sequence {
	if cs.first != nil && cs.peer == peer {
		return cs.first
	}
	return cs.others[peer]
}

// add stores the sequence of a peer that has none.
func (cs *sequences) add(peer string, c *sequence) {
	switch {
	case cs.first == nil:
		cs.peer, cs.first = peer, c
	case cs.others == nil:
		cs.others = map[string]*sequence{peer: c}
	default:
		cs.others[peer] = c
	}
}

func (cs *sequences) remove(peer string) {
	if cs.first != nil && cs.peer == peer {
		cs.peer, cs.first = "", nil
		return
	}
	delete(cs.others, peer)
}
