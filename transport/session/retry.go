package session

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// retrier repeats sends and hellos after a change of leader, so that the client does not have to.
//
// A conversation stalls when its shard changes leader, or one of its sends must be repeated. New sends then
// wait too. Once every attempt is answered or lost, all waiting sends are repeated in order. They
// keep their numbers, so a lost attempt that still arrives is as good as its repetition.
//
// A send with a lost attempt may have been accepted. It ends in sent or in a close, never in an
// error.
type retrier struct {
	part
	conns []uint64 // sessions that have something to repeat
	due   int64    // of the next pass, see env.clock
	bytes int      // of the waiting sends; each pass counts them again
}

// Unknown repeats the sends of a session, because one of them will get no response.
func (g *Gateway) Unknown(conn uint64) {
	if s := g.table.find(conn); s != nil {
		g.retry.lose(s, func(*pending) bool { return true })
	}
}

// Unsure repeats the sends that went to an affected user before the given time. No response
// will come.
func (g *Gateway) Unsure(affected func(user string) bool, before time.Time) {
	at := before.Sub(g.start).Microseconds() + 1
	for _, s := range g.deadlines.waitingSessions() {
		if h := s.hello; s.state == attaching && h.leaderChanged && !h.waiting && affected(s.user) {
			g.reattach.detach(s)
		}
		g.retry.lose(s, func(p *pending) bool { return p.tried < at && affected(p.peer) })
	}
}

// lose gives up on the open attempts that match.
func (r *retrier) lose(s *session, matches func(*pending) bool) {
	if s.state == closing || s.active == nil {
		return
	}
	for i := range s.active.pending {
		if p := &s.active.pending[i]; !p.waiting && !p.inReview && matches(p) {
			p.unsure = true
			r.hold(s, p)
		}
	}
}

// leaderChanged stalls the conversations with the affected users. Otherwise new sends could push a send
// whose response is lost out of the recipient's idempotency window.
func (r *retrier) leaderChanged(s *session, affected func(user string) bool) {
	for i := range s.active.pending {
		if p := &s.active.pending[i]; !p.inReview && affected(p.peer) {
			s.active.sequences.get(p.peer).stalled = true
		}
	}
}

// takes reports whether it has dealt with the refusal of a send, which then gets no error.
func (r *retrier) takes(s *session, p *pending, f *nodepb.Fault) bool {
	leaderChanged := f.GetReason() == fault.ReasonLeaderChanged
	shardUnavailable := fault.Code(f.GetCode()) == fault.Unavailable && !fault.IsQuarantined(f)
	transient := shardUnavailable || f.GetReason() == fault.ReasonOutOfOrder
	p.hopeless = shardUnavailable && !leaderChanged
	switch {
	case p.unsure && !transient:
		r.g.closeUnsure(s)
	case p.unsure:
		r.hold(s, p)
	case p.doomed || r.bytes >= limits.RetryBytes/len(r.g.siblings):
		return false
	case leaderChanged || transient && s.active.sequences.get(p.peer).stalled:
		r.hold(s, p)
	default:
		return false
	}
	return true
}

// hold makes a send wait for the next pass.
func (r *retrier) hold(s *session, p *pending) {
	if p.waiting {
		return
	}
	c := s.active.sequences.get(p.peer)
	p.waiting, c.stalled = true, true
	c.waiting++
	r.bytes += p.send.SizeVT()
	r.enqueue(s)
}

func (r *retrier) enqueue(s *session) {
	if s.retrying {
		return
	}
	if len(r.conns) == 0 {
		r.readClock()
		r.due = r.clock() + limits.RetryEvery.Microseconds()
	}
	s.retrying = true
	r.conns = append(r.conns, s.conn)
}

// runDue makes a pass over the sessions, if it is time to.
func (r *retrier) runDue() {
	if len(r.conns) == 0 {
		return
	}
	if r.readClock(); r.clock() < r.due {
		return
	}
	conns := r.conns
	r.conns, r.bytes = nil, 0
	for _, conn := range conns {
		s := r.g.table.byConn[conn]
		if s == nil {
			continue
		}
		s.retrying = false
		switch {
		case s.state == attaching && s.hello.waiting:
			r.g.handshake.attempt(s)
		case s.state == attached && s.active != nil:
			r.repeatSends(s)
		}
	}
}

// repeatSends repeats the waiting sends of the conversations that have no open attempt. It works
// from tags, because any response changes the list of pending sends, and may come at once.
func (r *retrier) repeatSends(s *session) {
	a := s.active
	var tags []uint32
	for i := range a.pending {
		p := &a.pending[i]
		if c := a.sequences.get(p.peer); p.waiting && c.waiting+int(c.inReview) == c.inFlight {
			tags = append(tags, uint32(p.number))
		} else if p.waiting {
			r.postpone(s, p)
		}
	}
	last := map[string]uint64{} // the send that was repeated last, by peer
	for _, tag := range tags {
		if p := a.get(tag); p != nil && s.state == attached {
			r.repeat(s, p, last)
		}
	}
	for peer := range last {
		if c := a.sequences.get(peer); c != nil {
			c.stalled = c.waiting > 0
		}
	}
}

// postpone leaves a waiting send for the next pass.
func (r *retrier) postpone(s *session, p *pending) {
	r.bytes += p.send.SizeVT()
	r.enqueue(s)
}

// repeat makes another attempt at a waiting send, or ends it.
func (r *retrier) repeat(s *session, p *pending, last map[string]uint64) {
	c, previous := s.active.sequences.get(p.peer), last[p.peer]
	before := s.active.get(uint32(previous))
	switch {
	case p.unsure && (p.doomed || c.count-p.index >= limits.IdempotencyWindow):
		r.g.closeUnsure(s) // it would overtake a refused send, or might be accepted twice
	case p.doomed:
		r.g.sender.refuse(s, uint32(p.number), earlierRefused())
	case before != nil && before.waiting:
		r.postpone(s, p)
	case previous == 0 && !p.unsure && (r.expired(p.read, limits.RetryFor) || p.hopeless && r.expired(p.read, limits.RetryUnavailableFor)):
		r.g.sender.refuse(s, uint32(p.number), fault.LeaderChanged())
	default:
		last[p.peer] = p.number
		p.waiting, p.previous = false, previous
		p.send = proto.CloneOf(p.send) // a local actor may still hold the last attempt
		c.waiting--
		r.metrics.Retries.Inc()
		r.g.sender.attempt(s, p)
	}
}

// earlierRefused is the fault of a doomed send.
func earlierRefused() *nodepb.Fault {
	return fault.New(fault.FailedPrecondition, fault.ReasonOutOfOrder, "id: an earlier send to this conversation was refused; send that again first")
}

// expired reports whether a refused request from that time has been repeated for long enough.
func (r *retrier) expired(since int64, limit time.Duration) bool {
	return r.clock()-since >= limit.Microseconds()
}

// takesHello reports whether it will repeat a hello that was refused because its shard changed leader.
func (r *retrier) takesHello(s *session) bool {
	if r.expired(s.helloAt, limits.RetryFor) {
		return false
	}
	s.hello.waiting = true
	r.enqueue(s)
	return true
}
