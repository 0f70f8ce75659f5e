package conns

import (
	"errors"
	"time"
)

// The node must not count its own lateness as a client's silence. So a client always gets time to answer a ping,
// counted from when that is written, and what it has sent is read before it is judged.

// isSilent reports whether the client has completed nothing for two heartbeats, although it was pinged and is being read.
func (r *record) isSilent(now tick) bool {
	return r.flags&(notRead|owesAnswer) == owesAnswer && r.seen.plus(2*r.heartbeat).reached(now)
}

// heard restarts the time of the client's silence.
func (r *record) heard(now tick) {
	r.seen = now
	r.flags &^= pingQueued | owesAnswer
}

// notePing is called for each ping that is queued.
func (r *record) notePing(now tick) {
	switch {
	case r.flags&pingQueued != 0: // the last is still not written, so the client does not read
		r.startAnswerTime(now)
	case r.flags&owesAnswer == 0:
		r.flags |= pingQueued
	}
}

// noteAllWritten is called when a connection has no output left.
func (c *Conns) noteAllWritten(id ID, r *record) {
	if r.state == open && r.flags&pingQueued != 0 {
		r.startAnswerTime(c.now)
		c.table.schedule(id, c.nextCheck(r))
	}
}

// startAnswerTime leaves the client at least three quarters of a heartbeat. A ping that is on time leaves more than that anyway.
func (r *record) startAnswerTime(now tick) {
	r.flags = r.flags&^pingQueued | owesAnswer
	if most := r.heartbeat + r.heartbeat/4; now-r.seen > most {
		r.seen = (now - most).plus(0)
	}
}

// awaitsInput reports whether a connection is overdue because a frame has not arrived.
func (f closeInfo) awaitsInput() bool {
	return errors.Is(f.err, errNoHello) || errors.Is(f.err, ErrSilent) || errors.Is(f.err, ErrPartial)
}

// readIfOverdue reads a connection out of turn, if its unread input may save it from being closed. It reads at most
// about one message, so a client cannot stay by flooding.
func (c *Conns) readIfOverdue(id ID, r *record) {
	for left := r.messageLimit(&c.cfg); left >= 0 && r.state == open && c.overdue(r).awaitsInput(); {
		n := c.backend(id).ReadNow(id)
		if n == 0 {
			return
		}
		left -= n
	}
}

const (
	// stallMin is twice the default Config.Sweep, which is the longest that a loop with connections waits.
	stallMin = 500 * time.Millisecond
	// A hello gets helloCheck more if the loop has had less than helloJustRead for it by its deadline.
	helloJustRead = 500 * time.Millisecond
	helloCheck    = 2 * time.Second
)

// extendHello moves the deadline of an unauthenticated connection, once, if it has sent a frame and the loop has only
// just read that or come out of a stall. The frame may be a hello whose token a worker is still checking.
func (c *Conns) extendHello(r *record) {
	isFirstDeadline := r.flags&(isAuthenticated|helloExtended) == 0 && r.end.reached(c.now)
	isRecent := func(t tick) bool { return t != never && c.now-t < ticks(helloJustRead) }
	if isFirstDeadline && r.flags&sentFrame != 0 && (isRecent(r.seen) || isRecent(c.stallEnded)) {
		r.end = c.now.after(helloCheck)
		r.flags |= helloExtended
	}
}
