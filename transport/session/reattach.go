package session

import (
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/review"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// reattacher restores attachments and watches after a shard has changed leader.
//
// Actors forget both when their term ends. The session attaches again under its old number, by
// which recipients know its sends, and continues after the last entry that it wrote. When a
// node dies this affects a third of all sessions at once, so the work is paced and hibernated
// sessions are woken a few at a time: see leaderChanges. Those for which something waits go first: see rolls.
// Watches have a queue of their own, because somebody looks at them.
type reattacher struct {
	part
	urgent  []uint64         // connections for which entries may wait; each is in first or later too
	first   []resubscription // attachments that are due at once, in order
	toWatch []resubscription // watches that are due at once, in order
	later   []resubscription // each due retryRefused after it was queued
	window  attachWindow
	watches watchWindow
}

// attachState says whether the user's actor still knows an attached session.
type attachState uint8

const (
	registered  attachState = iota
	detached                // the actor has forgotten it; it is queued to attach again
	reattaching             // it has sent Attach
)

func (b attachState) String() string { return [...]string{"registered", "detached", "reattaching"}[b] }

// resubscription is an attachment or a watch that must be sent again.
type resubscription struct {
	conn  uint64
	watch string // the watched user; empty for the attachment
	due   int64  // see env.clock
	asked int64  // when Attach was last sent
}

const (
	retryRefused    = 250 * time.Millisecond // after a rejection
	retryUnanswered = 2 * time.Second        // without a response
)

// Lost restores the session's attachment to user, or its watch of user, after the actor has
// forgotten it or rejected the request.
func (g *Gateway) Lost(conn uint64, user string) {
	if conn == g.feeds.conn() {
		g.feeds.lost(user)
	}
	delete(g.reattach.watches, openWatch{conn, user})
	s := g.table.find(conn)
	if s == nil || s.state == closing {
		return
	}
	g.readClock()
	if s.user == user {
		g.reattach.detach(s)
	}
	if s.active == nil || s.state == closing {
		return
	}
	g.subscriptions.lost(s, user)
	if s.queue(user) {
		g.reattach.later = append(g.reattach.later, resubscription{conn: conn, watch: user, due: g.clock() + retryRefused.Microseconds()})
	}
}

// leaderChanged queues the session's attachment if that was with a former leader.
func (r *reattacher) leaderChanged(s *session, affected func(user string) bool, at int64) {
	switch {
	case s.state == attaching:
		s.hello.leaderChanged = s.hello.leaderChanged || affected(s.user)
	case affected(s.user):
		r.detachSince(s, at)
		if s.behind {
			r.urgent = append(r.urgent, s.conn)
		}
	}
	if s.active != nil && s.state != closing {
		r.g.retry.leaderChanged(s, affected)
	}
}

// queueWatches queues the session's watches that were with a former leader.
func (r *reattacher) queueWatches(s *session, affected func(user string) bool) {
	if s.active == nil || s.state == closing {
		return
	}
	queued := len(r.toWatch)
	for user := range s.active.watched {
		if affected(user) && s.queue(user) {
			r.toWatch = append(r.toWatch, resubscription{conn: s.conn, watch: user})
		}
	}
	slices.SortFunc(r.toWatch[queued:], func(a, b resubscription) int { return strings.Compare(a.watch, b.watch) }) // so that a simulation repeats
}

// detach queues a session that its actor has forgotten. One that is still attaching has got
// nothing yet, and is told to reconnect.
func (r *reattacher) detach(s *session) { r.detachSince(s, r.clock()) }

func (r *reattacher) detachSince(s *session, lostAt int64) {
	// The news of the loss can overtake the response to an Attach, which must then no longer count.
	s.reattaches++

	switch {
	case s.state == attaching:
		r.g.close(s, CloseUnavailable, "the attachment was lost; reconnect")
	case s.state != attached || s.attachState == detached:
	default:
		if s.attachState == registered {
			r.g.delivery.expireReads(s, lostAt) // the remaining reads may be lost, so they are kept until it has attached
			r.first, s.behind = append(r.first, resubscription{conn: s.conn}), s.stream != live
		} // otherwise it is in later already
		s.attachState, s.stream = detached, pulling
		r.metrics.Detached.Inc()
	}
}

// due reports whether runDue has work to do at once.
func (r *reattacher) due() bool {
	return !r.full() && (len(r.urgent) > 0 || r.attachIsDue() || r.watchIsDue())
}

// full reports whether the leaders have enough to do.
func (r *reattacher) full() bool { return r.window.full() || r.watches.full() }

// attachIsDue keeps few requests open for sessions that await nothing. Each loads a user, and the users of
// a message wait behind those loads.
func (r *reattacher) attachIsDue() bool {
	return len(r.first) > 0 && len(r.window) < limits.QueuedAttaches
}

// watchIsDue does the same for watches.
func (r *reattacher) watchIsDue() bool {
	return len(r.toWatch) > 0 && len(r.watches) < limits.QueuedWatches
}

// runDue sends a bounded number of the resubscriptions that are due.
func (r *reattacher) runDue() {
	if len(r.urgent)+len(r.first)+len(r.toWatch)+len(r.later) == 0 {
		return
	}
	r.readClock()
	now, until := r.clock(), r.at.Add(limits.ResubscribeTime)
	for n := range limits.Resubscriptions {
		switch {
		case r.full():
			return
		case n%8 == 7 && !r.now().Before(until):
			return // an actor that has to be read from the disk takes long
		case len(r.urgent) > 0:
			if s := r.g.table.byConn[pop(&r.urgent)]; s != nil {
				r.prefer(s)
			}
		case len(r.later) > 0 && r.later[0].due <= now:
			r.try(pop(&r.later))
		case r.watchIsDue():
			r.try(pop(&r.toWatch))
		case r.attachIsDue():
			r.try(pop(&r.first))
		default:
			return
		}
	}
}

// try sends a resubscription, and queues it again if needed.
func (r *reattacher) try(item resubscription) {
	s := r.g.table.find(item.conn)
	if s == nil || s.state != attached {
		return
	}
	var again bool
	if item.watch != "" {
		again = r.g.presence.rewatch(s, item.watch)
	} else {
		again = r.attachAgain(s, &item)
	}
	if again {
		item.due = r.clock() + retryRefused.Microseconds()
		r.later = append(r.later, item)
	}
}

// hurry attaches a session again ahead of the queue, because its sends or entries wait for that. It returns
// the error of Users.Tell.
func (r *reattacher) hurry(s *session) error {
	if s.state != attached || s.attachState != detached {
		return nil
	}
	return r.sendAttach(s, &resubscription{})
}

// attachAgain sends Attach if it is time to, and reports whether the session must stay queued.
func (r *reattacher) attachAgain(s *session, item *resubscription) bool {
	switch {
	case s.attachState == registered:
		return false
	case s.attachState == reattaching && r.clock() < item.asked+retryUnanswered.Microseconds():
		return true
	}
	_ = r.sendAttach(s, item) // after an error the session stays queued
	return s.attachState != registered && s.state == attached
}

func (r *reattacher) sendAttach(s *session, item *resubscription) error {
	if s.attachState != reattaching {
		s.reattaches++ // a repetition keeps the tag: a slow leader's response to any of them will do
	}
	attach := &nodepb.Attach{Origin: s.origin(), Tag: s.reattaches, Acked: s.cursor, Resumes: s.number}
	err := r.window.tell(r.env, s, attach)
	if err == nil && s.attachState != registered { // otherwise the response was synchronous
		s.attachState, item.asked = reattaching, r.clock()
	}
	return err
}

// resumed handles the response to attachAgain.
func (r *reattacher) resumed(s *session, m *nodepb.Attached) {
	f := m.GetError()
	if s.attachState == registered && f.GetRetryable() {
		// The leader has accepted one Attach, and refused its repetition. If it has lost the
		// attachment too, this refusal is the only notice.
		r.detach(s)
		return
	}
	if s.attachState == registered || m.GetTag() != s.reattaches {
		return
	}
	switch {
	case f == nil && m.GetOutdated() != s.outdated:
		r.g.close(s, CloseUnavailable, "this device's keys have changed; reconnect")
		return
	case f == nil:
	case f.GetCode() == string(fault.Unauthenticated):
		// CloseUnlinked would erase the chats of a device that a login has only replaced.
		r.g.close(s, CloseUnauthenticated, f.GetMessage())
		return
	case fault.IsQuarantined(f):
		r.g.close(s, CloseUnavailable, f.GetMessage())
		return
	case f.GetRetryable():
		s.attachState = detached
		return
	default:
		r.g.close(s, CloseUnavailable, "the attachment was lost; reconnect")
		return
	}
	r.metrics.Resumed.Inc()
	if s.active != nil && s.active.reads != nil {
		s.active.reads.refresh(r.clock()) // before anything that may detach the session again
	}
	s.attachState, s.cursor = registered, max(s.cursor, m.GetCursor())
	s.written = max(s.written, s.cursor)
	s.account, s.secret = m.GetAccount(), review.SecretOf(m.GetSecret())
	if !s.drained {
		s.backlog = m.GetLastSeq()
	}
	r.g.sender.devices(s, &nodepb.Devices{Session: s.number, Epoch: m.GetEpoch(), Others: m.GetOthers(), Full: m.GetFull()})
	if s.cursor > m.GetCursor() && !r.g.delivery.tellAck(s) { // acked since it asked
		return
	}
	r.g.delivery.pull(s)
	r.g.delivery.resendReads(s)
}

func pop[T any](list *[]T) T {
	next := (*list)[0]
	clear((*list)[:1])
	if *list = (*list)[1:]; len(*list) == 0 {
		*list = nil
	}
	return next
}
