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
func (l *Loop) serveOf(t *readQueue, leave int, until time.Time) {
	now := l.clock()
	for t.len() > 0 {
		id := t.pop()
		s := l.get(id)
		if s == nil || s.flags&listed == 0 {
			continue
		}
		s.flags &^= listed
		if s.flags&(paused|finished) != 0 {
			continue // the kernel reports it again when it is resumed
		}
		read := l.stats.Read
		more := l.receive(id, s)
		bytes := int(l.stats.Read - read) //nolint:gosec // a share
		if s = l.get(id); s != nil {
			s.pace(l.tick(now), bytes)
		}
		if more {
			s.flags |= listed
			l.busy.push(id)
		}
		l.left -= turnCost + bytes
		if now = l.clock(); l.left <= leave || !now.Before(until) {
			return
		}
	}
}

// list has the connection read when its turn comes.
func (l *Loop) list(id ID, s *slot) {
	if s.flags&listed != 0 {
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

// receive reads up to a share, and reports whether there may be more. A short read
// has taken all the data, but not the end of the stream.
func (l *Loop) receive(id ID, s *slot) (more bool) {
	for left := share; left > 0; {
		b := l.read[:min(left, len(l.read))]
		n, err := unix.Read(int(s.fd), b)
		l.stats.Reads++
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.EAGAIN:
			return false
		case err != nil:
			l.gone(id, s, os.NewSyscallError("read", err))
			return false
		case n == 0:
			l.gone(id, s, io.EOF)
			return false
		}
		l.stats.Read += uint64(n)
		l.handler.Data(id, b[:n])
		left -= n
		if l.get(id) == nil || s.flags&(paused|finished) != 0 || n < len(b) && s.flags&ended == 0 {
			return false
		}
	}
	return true
}
