package poll

import (
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// share is how many bytes are read of one connection at a time; what it has
// sent beyond that stays in the kernel until its turn comes again.
const share = 16 << 10

// aheadBytes is how much is read of a connection before its turn, together with
// others: as much as people say and devices ack at once. The places for it are a
// little further apart, so that the same cache lines do not serve them all.
const (
	aheadBytes  = 4 << 10
	aheadStride = aheadBytes + 64
)

// turnCost is what a turn takes of a round, beside the bytes that are read.
const turnCost = 1 << 10

// glance is for how long the busy are read before it is looked whether somebody
// quiet has said something. A round of theirs may last twenty times as long, and
// would be what everybody else feels of them.
//
// They have one for each busyCrowd of them: where so many are busy it is the node that is
// behind, and short rounds, each with a sync of its own, would leave it further behind.
const (
	glance    = 500 * time.Microsecond
	busyCrowd = 64
)

// What is read of a connection is counted against it until it would have come
// at a modest pace, that of a person who talks a lot: while that is far off it is busy, else
// quiet. What a quiet one sends comes first, see Loop.serve. It is not told by
// the time since its last word: in a node that is behind nobody says much.
const (
	paceTick  = 16 * time.Millisecond
	paceBytes = 64  // a tick: 4 KiB a second
	paceMax   = 256 // ticks that count at most: four seconds
	paceBurst = 32  // ticks that a quiet one may be ahead: a message soon after an ack is no flood
	pacedNew  = 64  // ticks; who has just come is not quiet
)

// owes is in how many ticks all that was read would have come.
func (s *slot) owes(now uint16) int {
	if ticks := s.paced - now; ticks <= paceMax {
		return int(ticks)
	}
	return 0
}

func (s *slot) isQuiet(now uint16) bool { return s.owes(now) < paceBurst }

// pace counts what was read.
func (s *slot) pace(now uint16, bytes int) {
	s.paced = now + uint16(min(s.owes(now)+1+bytes/paceBytes, paceMax))
}

// serve reads for a round, one share of each connection in turn. Those that
// were quiet come first, for half of the round: so what somebody says now and
// then does not wait behind everything that the busy ones have sent (the new
// and old flows of FQ-CoDel, RFC 8290, 4.1). Nor is it kept waiting once it was
// read, or when it comes while the busy are: they have a glance of the round
// then, and go on in the next.
func (l *Loop) serve() error {
	if l.calm.len()+l.busy.len() == 0 {
		return nil
	}
	begin := l.clock()
	end, quiet := begin.Add(l.round), l.calm.len() > 0
	l.left = l.roundBytes
	l.serveOf(&l.calm, l.left/2, begin.Add(l.round/2))
	for l.busy.len() > 0 && l.left > 0 {
		glances := time.Duration(1+l.busy.len()/busyCrowd) * glance
		l.serveOf(&l.busy, 0, sooner(l.clock().Add(glances), end))
		if quiet || !l.clock().Before(end) {
			break
		}
		if l.busy.len() > 0 {
			if err := l.hear(0); err != nil {
				return err
			}
		}
		if l.calm.len() > 0 {
			return nil // the next round begins with them, at once
		}
	}
	if l.left > 0 && l.clock().Before(end) {
		l.serveOf(&l.calm, 0, end)
	}
	return nil
}

func sooner(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// serveOf reads the connections of a list until it is empty, no more than so
// much is left of the round, or the time is over; one of them in any case, so
// that each list goes on.
func (l *Loop) serveOf(t *turns, leave int, until time.Time) {
	now := l.clock()
	for t.len() > 0 {
		if t.next == len(t.ahead) {
			l.readAhead(t)
			continue
		}
		c := t.ahead[t.next]
		t.next++
		s := l.get(c.id)
		if s == nil || s.flags&ahead == 0 {
			continue
		}
		s.flags &^= listed | ahead
		if s.flags&finished != 0 {
			continue
		}
		read := l.stats.Read
		more := l.receive(s, c)
		bytes := int(l.stats.Read - read) //nolint:gosec // a share
		if s = l.get(c.id); s != nil {
			s.pace(l.tick(now), bytes)
		}
		if more {
			s.flags |= listed
			l.busy.push(c.id)
		}
		l.left -= turnCost + bytes
		if now = l.clock(); l.left <= leave || !now.Before(until) {
			return
		}
	}
}

// readAhead reads of those whose turn is next.
func (l *Loop) readAhead(t *turns) {
	if t.read == nil {
		t.read = make([]byte, together*aheadStride)
	}
	t.ahead, t.next = t.ahead[:0], 0
	for t.head < len(t.ids) && len(t.ahead) < together {
		id := t.pop()
		s := l.get(id)
		switch {
		case s == nil || s.flags&listed == 0:
		case s.flags&(paused|finished) != 0:
			s.flags &^= listed // the kernel tells of it again when it is resumed
		default:
			s.flags |= ahead
			s.flags &^= told
			at := len(t.ahead) * aheadStride
			t.ahead = append(t.ahead, call{id: id, fd: s.fd, b: t.read[at : at+min(aheadBytes, len(l.read))]})
		}
	}
	l.stats.Reads += l.ring.receive(t.ahead)
}

// list has the connection read when its turn comes.
func (l *Loop) list(id ID, s *slot) {
	if s.flags&listed != 0 {
		s.flags |= told
		return
	}
	s.flags |= listed
	if s.isQuiet(l.tick(l.clock())) {
		l.calm.push(id)
	} else {
		l.busy.push(id)
	}
}

func (l *Loop) tick(now time.Time) uint16 { return uint16(now.Sub(l.start) / paceTick) } //nolint:gosec // it wraps around

// receive takes what was read ahead and reads on, up to a share, and says whether
// there may be more. A read that is not filled has taken all there was, save the
// end of the stream and what the kernel has told of since.
func (l *Loop) receive(s *slot, c call) (more bool) {
	if c.n == len(c.b) {
		l.readOn(s, &c)
	}
	for left := share; ; {
		switch {
		case c.err == unix.EINTR:
		case c.err == unix.EAGAIN:
			if s.flags&told == 0 {
				return false
			}
		case c.err != nil:
			l.gone(c.id, s, os.NewSyscallError("read", c.err))
			return false
		case c.n == 0:
			l.gone(c.id, s, io.EOF)
			return false
		default:
			l.stats.Read += uint64(c.n)
			l.handler.Data(c.id, c.b[:c.n])
			left -= c.n
			if l.get(c.id) == nil || s.flags&(paused|finished) != 0 || c.n < len(c.b) && s.flags&(ended|told) == 0 {
				return false
			}
		}
		if left <= 0 {
			return true
		}
		s.flags &^= told
		c.b = l.read[:min(left, len(l.read))]
		c.n, c.err = unix.Read(int(c.fd), c.b)
		l.stats.Reads++
	}
}

// readOn adds to a read that was filled what follows it, so that a share is handed
// on in one piece.
func (l *Loop) readOn(s *slot, c *call) {
	b := l.read[:min(share, len(l.read))]
	if c.n >= len(b) {
		return
	}
	n, err := unix.Read(int(c.fd), b[copy(b, c.b):])
	l.stats.Reads++
	if n <= 0 && err != unix.EAGAIN {
		s.flags |= told // to hear of it again
	}
	c.b, c.n = b, c.n+max(n, 0)
}
