package conns

import (
	"time"

	"github.com/rookery-im/rookery/transport/ws"
)

// The sweep checks all timers once in Config.Sweep. It works in slices, so that one round
// never scans a million.
const (
	sliceMin  = 4096 // connections
	slicesMax = 16
	// sweepChecks is how many due connections a round handles, usually with a ping. Clients that
	// connected together fall due together, and messages must not wait for all of them. A round
	// handles at least 1/sweepPart of the slice, so that slow rounds do not make clients miss their pings.
	sweepChecks = 256
	sweepPart   = 64

	// trimEvery is long, because a second burst often follows the first.
	trimEvery = 2 * time.Second
)

// untilSweep returns the time to the next slice, or false if there are no connections.
func (c *Conns) untilSweep() (time.Duration, bool) {
	if c.Len() == 0 || c.table.slots() == 0 {
		return 0, false
	}
	if c.table[0].ahead+c.table[1].ahead > 0 {
		return 0, true
	}
	return max(c.nextSweep.Sub(c.cfg.Clock()), 0), true
}

func (c *Conns) sweep(now time.Time) {
	if !now.Before(c.nextSweep) {
		slices := uint32(min(max(c.table.slots()/sliceMin, 1), slicesMax))
		c.nextSweep = now.Add(c.cfg.Sweep / time.Duration(slices))
		if !now.Before(c.nextTrim) {
			c.nextTrim = now.Add(trimEvery)
			c.loop.Trim()
		}
		for s := range c.table {
			side := &c.table[s]
			side.ahead = min(side.ahead+(side.used+slices-1)/slices, side.used)
		}
	}
	if c.table[0].ahead+c.table[1].ahead == 0 {
		return
	}

	began := c.cfg.Clock()
	for s := range c.table {
		c.sweepSide(s)
	}
	c.meter.sweeping += c.cfg.Clock().Sub(began)
}

// sweepSide continues the slice of one backend.
func (c *Conns) sweepSide(s int) {
	side := &c.table[s]
	for checks := max(sweepChecks, side.ahead/sweepPart); side.ahead > 0 && checks > 0; {
		if side.cursor >= side.used {
			side.cursor = 0
		}
		from := side.cursor
		run := side.due.From(from)
		run = run[:min(len(run), int(side.ahead), int(side.used-from))]
		done := len(run)
		for k, due := range run {
			if !due.reached(c.now) {
				continue
			}
			run[k] = never
			i := from + uint32(k)
			r := side.records.At(i)
			c.checkTimers(sideID(s, i, r), r)
			if checks--; checks == 0 {
				done = k + 1
				break
			}
		}
		side.cursor += uint32(done)
		side.ahead -= uint32(done)
	}
}

// checkTimers acts on a connection's expired timers and schedules the next check.
func (c *Conns) checkTimers(id ID, r *record) {
	if r.state != open {
		if r.end.reached(c.now) {
			c.release(id, r, ws.CloseAbnormal, ErrLost)
			return
		}
		c.table.schedule(id, r.end)
		return
	}
	if r.flags&isEcho != 0 && r.flags&pausedByNode != 0 {
		c.resumeEcho(id)
	}
	c.checkProgress(id, r)
	c.readIfOverdue(id, r)
	if r.state != open {
		return // its input has closed it
	}

	c.extendHello(r)
	if f := c.overdue(r); f.code != 0 {
		c.beginClose(id, r, f)
		return
	}
	if r.pinged.plus(r.heartbeat).reached(c.now) {
		c.sendHeartbeat(id, r)
	}
	c.table.schedule(id, c.nextCheck(r))
}

func (c *Conns) sendHeartbeat(id ID, r *record) {
	// Each connection keeps its rhythm. After a stall, all that fell due in it would otherwise
	// be pinged together from then on.
	r.pinged = (c.now - (c.now-r.pinged)%r.heartbeat).plus(0)
	r.flags |= wasPinged
	r.notePing(c.now)
	c.counts.pings++
	c.write(id, r, ws.AppendHeader(c.head[:0], ws.Ping, 0), nil)
}

// overdue returns why the connection must be closed now, or a zero code.
func (c *Conns) overdue(r *record) closeInfo {
	switch {
	case r.end.reached(c.now) && r.flags&isAuthenticated == 0:
		return errNoHello.closeWith(r.endCode)
	case r.end.reached(c.now):
		return closeInfo{code: r.endCode, reason: tokenEnds, err: ErrDeadline, by: byServer}
	case r.slow != never && r.slow.after(c.cfg.Slow).reached(c.now):
		return closeInfo{code: ws.CloseSlow, reason: "slow consumer", err: ErrSlow, by: byServer}
	case r.partialTimerRuns() && r.partial.after(c.cfg.Partial).reached(c.now):
		return closeInfo{code: ws.CloseSilent, reason: "a message took too long to arrive", err: ErrPartial, by: byServer}
	case r.isSilent(c.now):
		return closeInfo{code: ws.CloseSilent, reason: "heartbeat missed", err: ErrSilent, by: byServer}
	default:
		return closeInfo{}
	}
}

// partialTimerRuns reports whether a partial message is being timed.
func (r *record) partialTimerRuns() bool {
	return r.partial != never && (r.flags&notRead == 0 || r.flags&overheadPause != 0)
}

// nextCheck is when the next timer of an open connection expires.
func (c *Conns) nextCheck(r *record) tick {
	next := sooner(r.end, r.pinged.plus(r.heartbeat))
	if r.slow != never {
		next = sooner(next, r.slow.after(c.cfg.Slow))
	}
	if r.flags&(notRead|owesAnswer) == owesAnswer {
		next = sooner(next, r.seen.plus(2*r.heartbeat))
	}
	if r.partialTimerRuns() {
		next = sooner(next, r.partial.after(c.cfg.Partial))
	}
	return next
}

// SetHeartbeat sets the ping interval. A connection that completes no message or control frame
// in two intervals is closed with 4000, or later if the node is late itself.
func (c *Conns) SetHeartbeat(id ID, d time.Duration) {
	if r := c.table.findOpen(id); r != nil {
		c.meter.remove(r.heartbeat)
		r.heartbeat = max(ticks(d), 1)
		c.meter.add(r.heartbeat)
		c.table.schedule(id, c.nextCheck(r))
	}
}

// SetDeadline closes the connection with the code at time t, within one Config.Sweep unless
// thousands are due at once. A later call replaces the deadline, and the zero time clears it.
// Deadlines are capped at 100 days.
func (c *Conns) SetDeadline(id ID, t time.Time, code uint16) {
	r := c.table.findOpen(id)
	if r == nil {
		return
	}
	r.end, r.endCode = never, code
	if code == 0 {
		r.endCode = ws.CloseNormal
	}
	if !t.IsZero() {
		r.end = c.now.after(max(t.Sub(c.cfg.Clock()), 0))
		c.table.schedule(id, r.end)
	}
}
