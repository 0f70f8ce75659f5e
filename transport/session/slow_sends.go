package session

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/slowsend"
)

// UseSlowSends makes the Gateway report slow sends to r.
func (g *Gateway) UseSlowSends(r *slowsend.Recorder) { g.slowSends = r }

// noteIfSlow reports a send that has just finished, if the send was slow.
func (e *env) noteIfSlow(p *pending, outcome string) {
	now := e.clock()
	since := func(clock int64) time.Duration { return time.Duration(now-clock) * time.Microsecond }
	if !e.slowSends.IsSlow(since(p.read)) {
		return
	}

	forwarded := max(p.at, p.reviewed)
	if p.inReview {
		forwarded = now
	}
	e.slowSends.Note(slowsend.Send{
		To: p.peer, Outcome: outcome, Hook: since(p.at) - since(forwarded), Retried: p.waiting || p.tried > forwarded,
		Began: e.at.Add(-since(p.read)), Forwarded: e.at.Add(-since(forwarded)), Ended: e.at,
	})
}

// noteUnanswered reports the slow sends of a session that closes before their responses arrive.
func (e *env) noteUnanswered(s *session) {
	if s.active == nil {
		return
	}
	for i := range s.active.pending {
		e.noteIfSlow(&s.active.pending[i], slowsend.Unknown)
	}
}
