package session

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// leaderChanges tells the sessions that shards have a new leader, or have become unreachable.
//
// No round may pass over all sessions. So only those that await a response learn of a change at once.
// The others learn of it before their next event (table.find), or when a paced pass reaches them.
type leaderChanges struct {
	part

	// For the sessions that are awake. Each counts in session.changesSeen how many it has learned of.
	count  uint32         // of all changes so far; it wraps around
	recent []leaderChange // the last ones, which a session may have missed
	pass   awakePass
	covers int // how many of recent came before the pass began

	// These scans apply leader changes to the hibernated sessions. The attachments scan advances only as fast as
	// sessions reattach, so it can take minutes. Watches and unreachable shards have their own scans, so that they need
	// not wait that long.
	attachments, watches, unreachable leaderScan
}

type leaderChange struct {
	affected    func(user string) bool
	unreachable bool
	at          int64 // see env.clock
}

// affectedCost is what a session that is detached or closed counts toward limits.HibernatedScan.
const affectedCost = limits.HibernatedScan / limits.Resubscriptions

// LeaderChanged restores the attachments and watches of the affected users, whose shards have a
// new leader. The function affected must return the same result for all users of a shard.
func (g *Gateway) LeaderChanged(affected func(user string) bool) {
	g.readClock()
	g.handshake.window.leaderChanged(affected)
	g.reattach.window.leaderChanged(affected)
	g.reattach.watches.leaderChanged(affected)
	g.finalAcks.leaderChanged(affected)
	g.subscriptions.leaderChanged(affected)
	g.feeds.leaderChanged(affected)
	g.leaders.add(leaderChange{at: g.clock(), affected: affected})
}

// Unreachable closes the sessions of the affected users, whose shards have had no known leader for
// a long time. Their devices may have been unlinked meanwhile.
func (g *Gateway) Unreachable(affected func(user string) bool) {
	g.readClock()
	g.leaders.add(leaderChange{at: g.clock(), affected: affected, unreachable: true})
}

func (c *leaderChanges) add(next leaderChange) {
	c.count++
	c.recent = append(c.recent, next)
	for _, s := range c.g.deadlines.waitingSessions() {
		c.catchUp(s)
	}

	switch {
	case c.g.table.hibernated.records.Len() == 0:
	case next.unreachable:
		c.unreachable.changes = append(c.unreachable.changes, next)
	default:
		c.attachments.changes = append(c.attachments.changes, next)
		if c.g.table.hibernated.watches.Len() > 0 {
			c.watches.changes = append(c.watches.changes, next)
		}
	}
}

// catchUp applies the changes that a session which is awake has missed.
func (c *leaderChanges) catchUp(s *session) {
	for s.changesSeen != c.count {
		missed := c.recent[len(c.recent)-int(c.count-s.changesSeen)]
		s.changesSeen++
		c.apply(missed, s)
		if !missed.unreachable {
			c.g.reattach.queueWatches(s, missed.affected)
		}
	}
}

// woke applies the scans that have not reached the record of a session that has just woken.
func (c *leaderChanges) woke(s *session, record uint32) {
	for _, missed := range c.unreachable.missedBy(record) {
		c.apply(missed, s)
	}
	for _, missed := range c.attachments.missedBy(record) {
		c.apply(missed, s)
	}
	for _, missed := range c.watches.missedBy(record) {
		c.g.reattach.queueWatches(s, missed.affected)
	}
}

func (c *leaderChanges) apply(next leaderChange, s *session) {
	switch {
	case s.user == "" || s.state == closing:
	case !next.unreachable:
		c.g.reattach.leaderChanged(s, next.affected, next.at)
	case next.affected(s.user):
		c.g.close(s, CloseUnavailable, "this node is cut off from the majority; reconnect elsewhere")
	}
}

// due reports whether advance has work to do at once.
func (c *leaderChanges) due() bool {
	return len(c.recent) > 0 || c.unreachable.pending() || c.canScan() || c.canScanWatches()
}

// canScan lets a scan wake sessions only as fast as they attach again, because
// they take more memory awake and active clients should go first.
func (c *leaderChanges) canScan() bool {
	return c.attachments.pending() && !c.unreachable.pending() && len(c.g.reattach.first) < limits.Resubscriptions
}

func (c *leaderChanges) canScanWatches() bool {
	return c.watches.pending() && len(c.g.reattach.toWatch) < limits.Resubscriptions
}

// advance continues the passes for one round.
func (c *leaderChanges) advance() {
	if c.due() {
		c.readClock()
		c.passAwake()
		c.scanHibernated(&c.unreachable, c.unreachable.pending, (*hibernatedSet).belongsToAny)
		c.scanHibernated(&c.watches, c.canScanWatches, (*hibernatedSet).watchesAny)
		c.scanHibernated(&c.attachments, c.canScan, (*hibernatedSet).belongsToAny)
	}
}

func (c *leaderChanges) passAwake() {
	if c.covers == 0 && len(c.recent) > 0 {
		c.pass, c.covers = c.g.table.beginPass(), len(c.recent)
	}
	for range limits.Resubscriptions {
		s := c.pass.next(&c.g.table)
		if s == nil {
			c.recent, c.covers = slices.Delete(c.recent, 0, c.covers), 0
			return
		}
		c.catchUp(s)
	}
}

// scanHibernated continues a scan. It wakes each session for which the concerns function returns true.
func (c *leaderChanges) scanHibernated(q *leaderScan, mayGoOn func() bool, concerns func(*hibernatedSet, *hibernated, func(user string) bool) bool) {
	set := c.g.table.hibernated
	affected := func(user string) bool { return q.affects(user, c.g.rolls.shardOf) }
	for left := limits.HibernatedScan; left > 0 && mayGoOn(); left-- {
		if q.covers == 0 {
			q.beginPass()
		}
		if q.next > set.records.Last() {
			q.endPass()
			continue
		}
		if r := set.records.At(q.next); !r.free() && concerns(set, r, affected) {
			c.g.table.find(r.conn) // which calls woke
			left -= affectedCost - 1
		}
		q.next++
	}
}
