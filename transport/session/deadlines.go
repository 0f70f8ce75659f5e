package session

import "math"

// deadlines closes the sessions whose hello or send gets no response in time.
type deadlines struct {
	part
	open []deadline // in the order in which the frames were read
}

// deadline is the time from which a hello or a send has waited.
type deadline struct {
	conn uint64
	tag  uint32 // of the send, or a reserved tag
	at   int64  // see env.clock
}

// Reserved tags. Those of sends count from 1.
const (
	helloTag = 0
	heldTag  = math.MaxUint32
	againTag = math.MaxUint32 - 1 // a refused hello must be repeated
)

func (q *deadlines) add(d deadline) { q.open = append(q.open, d) }

// waitingSessions returns the sessions that have a hello, a send or a held frame without a response.
func (q *deadlines) waitingSessions() (list []*session) {
	listed := map[*session]bool{}
	for _, d := range q.open {
		if s := q.g.table.byConn[d.conn]; s != nil && !listed[s] && s.waits(d) {
			listed[s], list = true, append(list, s)
		}
	}
	return list
}

// expire closes the sessions whose deadline has passed.
func (q *deadlines) expire() {
	late := q.clock() - (q.cfg.Answer + q.g.reviews.grace).Microseconds()
	n := 0
	for ; n < len(q.open); n++ {
		d := q.open[n]
		s := q.g.table.byConn[d.conn] // a hibernated session waits for nothing
		if s == nil || !s.waits(d) {
			continue
		}
		if d.at > late {
			break
		}
		q.metrics.Overdue.Inc()
		switch d.tag {
		case helloTag:
			q.g.close(s, CloseUnavailable, "no answer to hello in time; reconnect")
		case againTag:
			code := uint16(CloseUnauthenticated)
			if s.retryHello {
				code = CloseUnavailable // nothing is wrong with its token
			}
			q.g.close(s, code, "hello was refused and not retried in time")
		default:
			q.g.closeUnsure(s)
		}
	}
	q.open = shrunk(q.open) // by its length before the removal, which it will soon reach again
	q.open = q.open[:copy(q.open, q.open[n:])]
}

// waits reports whether the deadline still applies.
func (s *session) waits(d deadline) bool {
	switch {
	case d.tag == helloTag:
		return s.state == attaching && d.at == s.helloAt
	case d.tag == againTag:
		return s.state == awaitingHello && d.at == s.helloAt
	case s.active == nil:
		return false
	case d.tag == heldTag:
		return s.active.oldest(d.at)
	}
	_, open := s.active.find(d.tag)
	return open
}

// oldest reports whether a frame that was read by that time and had to wait is still held,
// undecoded or in flight.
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
