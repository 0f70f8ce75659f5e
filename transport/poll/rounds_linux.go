package poll

import (
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rookery-im/rookery/internal/domain/overload"
)

// share is how many bytes are read from one connection in a turn. The rest stays in the kernel
// until its next turn.
const share = 16 << 10

// turnCost is what a turn counts toward RoundBytes, besides the bytes read.
const turnCost = 1 << 10

// A quiet connection's turn counts less if it reads no more than a heartbeat, which leaves no work for the rest
// of the round. At the full cost, a loop with rounds of 10 ms would fall behind from 400,000 sessions on.
const (
	heartbeatBytes    = 56 // a ping frame in JSON, with TLS
	heartbeatTurnCost = turnCost / 16
)

// countTurn counts a turn in a queue toward RoundBytes, and in the statistics.
func (l *Loop) countTurn(q *readQueue, bytes int, took time.Duration) {
	if q != &l.unread.quiet || bytes > heartbeatBytes {
		l.left -= turnCost + bytes
		return
	}
	l.left -= heartbeatTurnCost + bytes
	l.stats.HeartbeatReads++
	l.stats.HeartbeatTime += took
}

// busySlice is how long busy connections are read before the loop checks for quiet ones.
// Otherwise a quiet client would wait for a whole round, up to twenty times as long.
//
// The busy get one more slice for every busyPerSlice of them. With so many the node is behind,
// and short rounds, each with its own sync, would put it further behind.
const (
	busySlice    = 500 * time.Microsecond
	busyPerSlice = 64
)

// Each read is charged to its connection at the rate of a talkative person. A connection far
// ahead of that rate is busy, and otherwise quiet; see Loop.serveOpen. The time since its last
// message would not work, because on an overloaded node every connection is read rarely.
const (
	paceTick  = 16 * time.Millisecond
	paceBytes = 64  // a tick: 4 KiB a second
	paceMax   = 256 // ticks that count at most: four seconds
	paceBurst = 32  // ticks that a quiet connection may be ahead: a message soon after an ack is not a flood
	pacedNew  = 64  // ticks; a new connection starts as busy
)

// debt is how many ticks the connection is ahead of the rate.
func (s *slot) debt(now uint16) int {
	if ticks := s.paced - now; ticks <= paceMax {
		return int(ticks)
	}
	return 0
}

func (s *slot) isQuiet(now uint16) bool { return s.debt(now) < paceBurst }

// pace counts what was read.
func (s *slot) pace(now uint16, bytes int) {
	s.paced = now + uint16(min(s.debt(now)+1+bytes/paceBytes, paceMax))
}

// endedPart is the part of a round that is added for connections that have ended. A proxy that dies ends a
// million at once, and nobody waits for those.
const endedPart = 4

// serve reads for one round: first the open connections, and then some that have ended.
func (l *Loop) serve() error {
	err := l.serveOpen()
	if l.unread.ended.len() > 0 {
		l.left = l.roundBytes / endedPart
		l.serveQueue(&l.unread.ended, 0, l.clock().Add(l.round/endedPart))
	}
	return err
}

// serveOpen reads a share from each connection in turn. Quiet connections come
// first, for up to half the round, so that an occasional message does not wait behind busy
// connections (the new and old flows of FQ-CoDel, RFC 8290, 4.1). If a quiet connection was
// read or becomes readable, the busy ones get only one slice, so that its response is not
// delayed either.
func (l *Loop) serveOpen() error {
	if l.unread.len() == 0 {
		return nil
	}
	begin := l.clock()
	end, quiet := begin.Add(l.round), l.unread.quiet.len() > 0
	l.left = l.roundBytes
	l.serveQueue(&l.unread.quiet, l.left/2, begin.Add(l.round/2))
	for l.unread.busy.len() > 0 && l.left > 0 {
		slice := time.Duration(1+l.unread.busy.len()/busyPerSlice) * busySlice
		l.serveQueue(&l.unread.busy, 0, sooner(l.clock().Add(slice), end))
		if quiet || !l.clock().Before(end) {
			break
		}
		if l.unread.busy.len() > 0 {
			if err := l.fetch(0); err != nil {
				return err
			}
		}
		if l.unread.quiet.len() > 0 {
			return nil // the next round begins with them, at once
		}
	}
	if l.left > 0 && l.clock().Before(end) {
		l.serveQueue(&l.unread.quiet, 0, end)
	}
	return nil
}

func sooner(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// serveQueue reads connections until the queue is empty, only leave bytes of the round are
// left, or the time is up. It reads at least one, so that each queue makes progress.
func (l *Loop) serveQueue(t *readQueue, leave int, until time.Time) {
	now := l.clock()
	for t.len() > 0 {
		id := t.pop()
		s := l.conns.get(id)
		if s == nil || s.flags&listed == 0 {
			continue
		}
		s.flags &^= listed
		if s.flags&(paused|finished) != 0 {
			continue // the kernel reports it again when it is resumed
		}
		read := l.stats.Read
		more := l.receive(id, s)
		bytes := int(l.stats.Read - read)
		if s = l.conns.get(id); s != nil {
			s.pace(tickAt(l.start, now), bytes)
		}
		if more {
			s.flags |= listed
			l.unread.busy.push(id, tickAt(l.start, now))
		}
		began := now
		now = l.clock()
		l.countTurn(t, bytes, now.Sub(began))
		if l.left <= leave || !now.Before(until) {
			return
		}
	}
}

// ReadNow gives a connection a turn at once, unless it is paused, and returns how many bytes it has read.
// The handler must not call it.
func (l *Loop) ReadNow(id ID) int {
	s := l.conns.get(id)
	if s == nil || s.flags&(paused|finished) != 0 {
		return 0
	}
	before := l.stats.Read
	if more := l.receive(id, s); more {
		l.list(id, s)
	}
	return int(l.stats.Read - before)
}

// list queues the connection to be read.
func (l *Loop) list(id ID, s *slot) {
	if s.flags&listed == 0 {
		l.unread.list(id, s, tickAt(l.start, l.clock()))
	}
}

// Backlog returns the quiet connections that wait to be read. Busy and ended ones delay only each other.
func (l *Loop) Backlog() overload.Backlog {
	q := &l.unread.quiet
	if q.len() == 0 {
		return overload.Backlog{}
	}
	return overload.Backlog{Items: q.len(), Wait: time.Duration(tickAt(l.start, l.clock())-q.turns[q.head].since) * paceTick}
}

// Behind returns how long ago a Wait last left no quiet connection unread. Unlike Backlog, it also sees those
// whose events are still in the kernel.
func (l *Loop) Behind() time.Duration { return l.clock().Sub(l.caughtUp) }

func tickAt(start, now time.Time) uint16 { return uint16(now.Sub(start) / paceTick) }

// receive reads up to a share, and reports whether there may be more. A short read
// has taken all the data, but not the end of the stream.
func (l *Loop) receive(id ID, s *slot) (more bool) {
	if err := l.tls.end(id, s); err != nil {
		l.gone(id, s, err)
		return false
	}
	for left := share; left > 0; {
		b := l.read[:min(left, len(l.read))]
		n, err := readSocket(int(s.fd), b)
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
		if s.flags&encrypted != 0 {
			l.receiveTLS(id, s, b[:n])
		} else {
			l.handler.Data(id, b[:n])
		}
		left -= n
		if l.conns.get(id) == nil || s.flags&(paused|finished) != 0 || n < len(b) && s.flags&ended == 0 {
			return false
		}
	}
	return true
}
