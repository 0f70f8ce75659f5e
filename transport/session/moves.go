package session

import (
	"slices"

	"github.com/rookery-im/rookery/internal/limits"
)

// moves tells the sessions that shards have a new leader, or have become unreachable.
//
// No round may pass over all sessions. So only those that await a response learn of a move at once.
// The others learn of it before their next event (table.find), or when a paced pass reaches them.
type moves struct {
	part

	// For the sessions that are awake. Each counts in session.moves how many it has learned of.
	count  uint32 // of all moves so far; it wraps around
	recent []move // the last ones, which a session may have missed
	pass   awakePass
	covers int // how many of recent came before the pass began

	// For the hibernated sessions. A scan for attachments takes as long as the sessions need to attach,
	// which can be minutes. So watches have scans of their own.
	scans, watchScans []scan
}

type move struct {
	affected    func(user string) bool
	unreachable bool
	at          int64 // see env.clock
}

// scan is one move's pass over the hibernated sessions.
type scan struct {
	move
	next uint32 // record
}

// affectedCost is what a session that is detached or closed counts toward limits.HibernatedScan.
const affectedCost = limits.HibernatedScan / limits.Resubscriptions

// Moved restores the attachments and watches of the affected users, whose shards have a new
// leader.
func (g *Gateway) Moved(affected func(user string) bool) {
	g.readClock()
	g.handshake.window.moved(affected)
	g.reattach.window.moved(affected)
	g.reattach.watches.moved(affected)
	g.finalAcks.moved(affected)
	g.subscriptions.moved(affected)
	g.feeds.moved(affected)
	g.moves.add(move{at: g.clock(), affected: affected})
}

// Unreachable closes the sessions of the affected users, whose shards have had no known leader for
// a long time. Their devices may have been unlinked meanwhile.
func (g *Gateway) Unreachable(affected func(user string) bool) {
	g.readClock()
	g.moves.add(move{at: g.clock(), affected: affected, unreachable: true})
}

func (m *moves) add(next move) {
	m.count++
	m.recent = append(m.recent, next)
	for _, s := range m.g.deadlines.waitingSessions() {
		m.catchUp(s)
	}

	switch {
	case m.g.table.hibernated.records.Len() == 0:
	case next.unreachable: // it must not wait for sessions that cannot attach
		m.scans = slices.Insert(m.scans, 0, scan{next, 1})
	default:
		m.scans = append(m.scans, scan{next, 1})
		if m.g.table.hibernated.watches.Len() > 0 {
			m.watchScans = append(m.watchScans, scan{next, 1})
		}
	}
}

// catchUp applies the moves that a session which is awake has missed.
func (m *moves) catchUp(s *session) {
	for s.moves != m.count {
		missed := m.recent[len(m.recent)-int(m.count-s.moves)]
		s.moves++
		m.apply(missed, s)
		if !missed.unreachable {
			m.g.reattach.queueWatches(s, missed.affected)
		}
	}
}

// woke applies the scans that have not reached the record of a session that has just woken.
func (m *moves) woke(s *session, record uint32) {
	for _, p := range m.scans {
		if record >= p.next {
			m.apply(p.move, s)
		}
	}
	for _, p := range m.watchScans {
		if record >= p.next {
			m.g.reattach.queueWatches(s, p.affected)
		}
	}
}

func (m *moves) apply(next move, s *session) {
	switch {
	case s.user == "" || s.state == closing:
	case !next.unreachable:
		m.g.reattach.moved(s, next.affected, next.at)
	case next.affected(s.user):
		m.g.close(s, CloseUnavailable, "this node is cut off from the majority; reconnect elsewhere")
	}
}

// due reports whether advance has work to do at once.
func (m *moves) due() bool { return len(m.recent) > 0 || m.canScan() || m.canScanWatches() }

// canScan lets a scan wake sessions only as fast as they attach again, because
// they take more memory awake and active clients should go first.
func (m *moves) canScan() bool {
	return len(m.scans) > 0 && (m.scans[0].unreachable || len(m.g.reattach.first) < limits.Resubscriptions)
}

func (m *moves) canScanWatches() bool {
	return len(m.watchScans) > 0 && len(m.g.reattach.toWatch) < limits.Resubscriptions
}

// advance continues the passes for one round.
func (m *moves) advance() {
	if m.due() {
		m.readClock()
		m.passAwake()
		m.scanHibernated(&m.watchScans, m.canScanWatches, (*hibernatedSet).watchesAny)
		m.scanHibernated(&m.scans, m.canScan, (*hibernatedSet).belongsToAny)
	}
}

func (m *moves) passAwake() {
	if m.covers == 0 && len(m.recent) > 0 {
		m.pass, m.covers = m.g.table.beginPass(), len(m.recent)
	}
	for range limits.Resubscriptions {
		s := m.pass.next(&m.g.table)
		if s == nil {
			m.recent, m.covers = slices.Delete(m.recent, 0, m.covers), 0
			return
		}
		m.catchUp(s)
	}
}

// scanHibernated continues the first of the scans, and wakes the sessions that it concerns.
func (m *moves) scanHibernated(scans *[]scan, mayGoOn func() bool, concerns func(*hibernatedSet, *hibernated, func(user string) bool) bool) {
	set := m.g.table.hibernated
	for left := limits.HibernatedScan; left > 0 && mayGoOn(); left-- {
		p := &(*scans)[0]
		if p.next > set.records.Last() {
			pop(scans)
			continue
		}
		if r := set.records.At(p.next); !r.free() && concerns(set, r, p.affected) {
			m.g.table.find(r.conn) // which calls woke
			left -= affectedCost - 1
		}
		p.next++
	}
}
