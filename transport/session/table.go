package session

import "time"

// table holds all sessions, awake or hibernated.
//
// A session that has been idle for a while is hibernated: what it will need again
// goes into a record without pointers, and the rest is dropped. Most sessions are
// idle most of the time, and one that is awake is a dozen objects for the garbage
// collector to scan. Any event but a heartbeat wakes it.
type table struct {
	part
	byConn     map[uint64]*session // the sessions that are awake
	awake      []*session          // the same, for scanning
	hibernated *hibernatedSet
	clients    clientNames
	peak       int // the most that were awake since the last shrink
	next       int // where in awake the scan continues
	toScan     int // sessions still to be scanned for this sweep
	woken      int // since the last round
	sweeps     uint32
}

// The pace of hibernation. Each sweep scans a part of the sessions that are awake, and more
// while it finds idle ones. The scan is spread over rounds, since hibernating a session can
// take microseconds, and it speeds up as sessions wake. So if a million connect within a
// minute, only the latest are awake at any time.
const (
	idleSweeps   = 8    // sweeps without an event before a session is hibernated
	scanMin      = 2048 // sessions scanned for one sweep
	scanFraction = 32   // or this fraction of them, if that is more
	scanStep     = 128  // sessions scanned in one round
	scanBonus    = 4    // extra scans: per sweep for each session hibernated, per round for each one woken
	clockEvery   = 8    // sessions scanned between two checks of scanTime
	scanTime     = 500 * time.Microsecond
)

// find returns the session of a connection, or nil. It wakes a hibernated one.
func (t *table) find(conn uint64) *session {
	s := t.byConn[conn]
	if s == nil {
		n := t.hibernated.find(conn)
		if n == 0 {
			return nil
		}
		s = t.hibernated.take(n)
		if s.active != nil {
			s.active.rateState = t.g.rates.acquire(s)
		}
		t.add(s)
		t.g.rolls.woke(conn, n)
		t.g.leaders.woke(s, n)
	}
	t.g.leaders.catchUp(s)
	s.touched = t.sweeps
	return s
}

// add adds a new or woken session to those that are awake.
func (t *table) add(s *session) {
	s.touched, s.index, s.changesSeen = t.sweeps, len(t.awake), t.g.leaders.count
	t.byConn[s.conn] = s
	t.awake = append(t.awake, s)
	t.woken++
	t.peak = max(t.peak, len(t.awake))
}

// remove removes a session from those that are awake.
func (t *table) remove(s *session) {
	delete(t.byConn, s.conn)
	end := len(t.awake) - 1
	t.awake[s.index] = t.awake[end]
	t.awake[s.index].index = s.index
	t.awake[end] = nil
	t.awake = t.awake[:end]
}

// awakePass visits, over several rounds, each session that stays awake meanwhile. It goes backward, because
// remove moves the last session forward. So it may visit a session twice, but misses none.
type awakePass struct{ left int }

func (t *table) beginPass() awakePass { return awakePass{len(t.awake)} }

// next returns nil at the end.
func (p *awakePass) next(t *table) *session {
	if p.left = min(p.left, len(t.awake)); p.left == 0 {
		return nil
	}
	p.left--
	return t.awake[p.left]
}

// sweep starts a scan for idle sessions.
func (t *table) sweep() {
	t.sweeps++
	t.toScan = min(len(t.awake), max(scanMin, len(t.awake)/scanFraction))
	t.hibernateSome()
	t.shrink()
	t.metrics.Hibernated.Set(float64(t.hibernated.records.Len()))
}

// hibernateSome continues the scan for one round.
func (t *table) hibernateSome() {
	extra := scanBonus * min(t.woken, scanMin/scanBonus)
	t.woken = 0
	if t.toScan = min(t.toScan+extra, len(t.awake)); t.toScan == 0 {
		return
	}
	until := t.now().Add(scanTime)
	for n := range min(t.toScan, extra+scanStep) {
		if n >= extra && n%clockEvery == clockEvery-1 && !t.now().Before(until) {
			return
		}
		t.toScan--
		if t.next >= len(t.awake) {
			t.next = 0
		}
		s := t.awake[t.next]
		t.g.leaders.catchUp(s)
		if t.sweeps-s.touched >= idleSweeps {
			t.g.delivery.expireReads(s, t.clock())
		}
		if t.sweeps-s.touched < idleSweeps || !s.canHibernate() {
			t.next++
			continue
		}
		if s.active != nil {
			t.g.rates.release(s.active.rateState)
		}
		t.remove(s) // the last one takes its index and is scanned next
		t.hibernated.add(s)
		t.toScan = min(t.toScan+scanBonus, len(t.awake))
	}
}

// shrink rebuilds the map once few of its slots are in use. A Go map never shrinks, and would
// keep 50 bytes for each session that was awake at the peak.
func (t *table) shrink() {
	if t.peak <= shrinkMin || len(t.awake) > min(t.peak/shrinkRatio, shrinkMax) {
		return
	}
	t.peak = len(t.awake)
	t.awake = shrunk(t.awake)
	t.byConn = make(map[uint64]*session, len(t.awake))
	for _, s := range t.awake {
		t.byConn[s.conn] = s
	}
}

// A map or slice is rebuilt if it is larger than shrinkMin, at most 1/shrinkRatio full, and
// small enough to copy in a millisecond.
const shrinkMin, shrinkRatio, shrinkMax = 1024, 16, 1 << 13

func shrunk[T any](s []T) []T {
	if cap(s) <= shrinkMin || len(s) > min(cap(s)/shrinkRatio, shrinkMax) {
		return s
	}
	return append([]T(nil), s...)
}

// canHibernate reports whether the session's state fits into a record: it is attached and
// live, waits for nothing, watches few users and has no subscription.
func (s *session) canHibernate() bool {
	return s.state == attached && s.attachState == registered && s.stream == live && s.drained && !s.leaving && !s.throttled && !s.retrying && !s.copiesFull && s.out == nil &&
		!s.outdated && (s.skippedTotal == 0 || s.cursor == s.written) && (s.active == nil || s.active.fitsRecord())
}

// fitsRecord reports whether the activity has nothing to keep but a few watches.
func (a *activity) fitsRecord() bool {
	sending := len(a.pending)+a.sequences.len()+len(a.held) > 0 || a.barrier != barrier{}
	return !sending && len(a.watched) <= hibernatedWatches && a.reads.empty() && a.channels.empty()
}
