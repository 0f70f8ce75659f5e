package load

import (
	"encoding/binary"
	"time"

	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/transport/ws"
)

// Stay is how long a visit lasts after drained. It covers the ack and the read of what has waited.
const Stay = 2 * time.Second

// visitorTries is how many random phones are tried for a visit, before it is left out.
const visitorTries = 32

// visits are the phones of Setup.Offline that connect, fetch what waits, stay a while and leave.
type visits struct {
	schedule *pace.Schedule // nil while there are none
	pushed   []int32        // conns that a notification has reached, each at most once; they visit first
	staying  []timer        // in the order in which they leave
}

// stay keeps a connection that is on a visit from leaving.
func (c *conn) stay() { c.leaveAt = 0 }

// visiting is the leaveAt of a visit that is not drained yet.
const visiting = -1

func (e *Engine) onPush(user int) {
	if e.visits.schedule == nil || !e.offline(user) {
		return
	}
	if i := e.users[user].first; !e.conns[i].pushed {
		e.conns[i].pushed = true
		e.visits.pushed = append(e.visits.pushed, int32(i))
	}
}

// startVisits starts those that are due.
func (e *Engine) startVisits(now int64) {
	for e.visits.schedule != nil {
		at, _, due := e.visits.schedule.Take(time.Duration(now - e.driven))
		if !due {
			return
		}
		if i, found := e.nextVisitor(); found {
			e.wish(i)
			e.conns[i].visitAt, e.conns[i].leaveAt = e.driven+int64(at), visiting
		}
	}
}

// nextVisitor returns the phone that has had a notification for longest, or else a random one.
func (e *Engine) nextVisitor() (i int, found bool) {
	for v := &e.visits; len(v.pushed) > 0; {
		i, v.pushed = int(v.pushed[0]), v.pushed[1:]
		e.conns[i].pushed = false
		if !e.conns[i].want {
			return i, true
		}
	}
	from, to := e.span(e.setup.Offline)
	for range visitorTries {
		if i = from + e.rng.IntN(to-from); !e.conns[i].want {
			return i, true
		}
	}
	return 0, false
}

// onVisitDrained times a visit, and schedules its end.
func (e *Engine) onVisitDrained(i int, now int64) {
	c := &e.conns[i]
	e.counts.visits++
	if c.visitAt >= e.mark {
		e.report.Visit.Record(time.Duration(now - c.visitAt))
	}
	c.visitAt = 0
	if c.leaveAt == visiting {
		c.leaveAt = now + int64(Stay)
		e.visits.staying = append(e.visits.staying, timer{c.leaveAt, int32(i)})
	}
}

// endVisits closes the connections whose stay is over.
func (e *Engine) endVisits(now int64) {
	for v := &e.visits; len(v.staying) > 0 && v.staying[0].at <= now; v.staying = v.staying[1:] {
		if t := v.staying[0]; e.conns[t.conn].leaveAt == t.at {
			e.leave(int(t.conn), now)
		}
	}
}

// leave acks what a device has, and starts the closing handshake.
func (e *Engine) leave(i int, now int64) {
	c := &e.conns[i]
	e.unwish(i)
	if c.state != live {
		e.drop(i)
		return
	}

	if c.lastSeq > c.acked {
		e.ack(i)
	}
	e.emit(i)
	e.control(i, ws.Close, binary.BigEndian.AppendUint16(nil, codeNormal))
	c.state, c.deadline = closing, now+int64(closeLimit)
	e.live--
}

// sendHeartbeats sends the pings of Drive.Heartbeats that are due, on each connection in turn.
func (e *Engine) sendHeartbeats(now int64) {
	for e.heartbeats != nil {
		_, i, due := e.heartbeats.Take(time.Duration(now - e.driven))
		if !due {
			return
		}
		if e.conns[i].state == live {
			e.control(i, ws.Ping, nil)
		}
	}
}
