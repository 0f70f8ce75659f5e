package session

import (
	"bytes"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/cost"
)

// throttle stops reading from sessions whose cost budget is overdrawn, and
// spreads the decoding of an expensive message over several rounds.
type throttle struct {
	part
	paused    []*session
	offenders int  // among paused, see cost.Budget.Penalize
	undecoded int  // bytes that the paused sessions hold, see postpone
	decoding  bool // a paused session can continue decoding at once
}

// budget returns the budget of the session's device, or before hello that of
// the connection.
func (t *throttle) budget(s *session) (*budget, cost.Limit) {
	if s.user != "" {
		return &t.g.activity(s).budget, t.cfg.Limits.costLimit()
	}
	if s.anonymous == nil {
		s.anonymous = new(budget)
	}
	return s.anonymous, anonymousLimit
}

// charge charges for a message, and pauses reading if the budget is overdrawn.
func (t *throttle) charge(s *session, bytes, frames int, broken bool) {
	if s.state != attached && s.active == nil {
		return // connectLimiter bounds hellos, and handshake.frame everything else
	}
	if broken {
		t.penalize(s, float64(bytes)*(brokenFactor-1))
	}
	if t.g.activity(s).budget.Charge(t.at, float64(bytes+frames*frameCost), t.cfg.Limits.costLimit()) {
		t.pause(s)
	}
}

// penalize charges a session's device for work that it could have avoided.
func (t *throttle) penalize(s *session, units float64) {
	t.g.activity(s).budget.Penalize(t.at, units, t.offenders, t.cfg.Limits.costLimit())
}

func (t *throttle) pause(s *session) {
	if s.throttled {
		return
	}
	s.throttled = true
	t.paused = append(t.paused, s)
	t.metrics.Throttled.Inc()
	t.conns.Read(s.conn, Pause)
}

// carryOver pauses a new session if its device's budget is still overdrawn.
func (t *throttle) carryOver(s *session) {
	a := t.g.rates.find(s)
	if a == nil {
		return
	}
	a.budget.Warn()
	if a.budget.Overdrawn(t.at, t.cfg.Limits.costLimit()) {
		t.g.activity(s) // holds on to the budget
		t.pause(s)
	}
}

// resumeDue resumes the sessions whose budget has recovered.
func (t *throttle) resumeDue() {
	t.offenders, t.decoding = 0, false
	if len(t.paused) == 0 {
		return
	}
	t.readClock()
	kept := t.paused[:0]
	var turn *session // one session a round continues decoding, and then goes to the back
	for _, s := range t.paused {
		if s.state == closing {
			s.throttled = false
			continue
		}
		b, limit := t.budget(s)
		if b.Offender() {
			t.offenders++
		}
		switch {
		case s.state == attaching, b.Overdrawn(t.at, limit):
			kept = append(kept, s)
		case s.active == nil || s.active.undecoded == nil:
			s.throttled = false
			b.Warn()
			t.resume(s)
		case turn == nil && len(s.active.held) == 0 && !s.leaving:
			turn = s
		default:
			kept = append(kept, s)
		}
	}
	clear(t.paused[len(kept):])
	t.paused = kept
	if turn != nil {
		t.paused, t.decoding = append(t.paused, turn), true
		t.decodeMore(turn)
	}
}

// resume resumes reading, unless something else keeps it paused.
func (t *throttle) resume(s *session) {
	if !s.throttled && !s.leaving && s.state != attaching && s.state != closing && (s.active == nil || len(s.active.held) == 0) {
		t.conns.Read(s.conn, Resume)
	}
}

// undecoded is the rest of a message.
type undecoded struct {
	frames.Message
	kept int   // bytes
	read int64 // when it was read, see env.clock
}

// postpone keeps the rest of an expensive message for later rounds, so that other sessions do
// not wait for all of it. Reading pauses meanwhile, which keeps frames in order.
func (t *throttle) postpone(s *session, m frames.Message) {
	if !t.evictFor(len(m.Rest)) {
		t.g.close(s, CloseUnavailable, "overloaded")
		return
	}
	m.Rest = bytes.Clone(m.Rest)
	t.undecoded += len(m.Rest)
	t.g.activity(s).undecoded = &undecoded{m, len(m.Rest), t.clock()}
	t.g.deadlines.add(deadline{conn: s.conn, tag: heldTag, at: t.clock()})
	t.pause(s)
}

// evictFor closes overdrawn sessions until size more undecoded bytes fit, and reports whether
// they do.
func (t *throttle) evictFor(size int) bool {
	for _, s := range t.paused {
		if t.undecoded+size <= limits.Undecoded {
			break
		}
		if s.active != nil && s.active.undecoded != nil && s.active.budget.Overdrawn(t.at, t.cfg.Limits.costLimit()) {
			t.g.close(s, CloseUnavailable, "overloaded")
			t.dropUndecoded(s)
		}
	}
	return t.undecoded+size <= limits.Undecoded
}

// decodeMore decodes one more turn of a postponed message.
func (t *throttle) decodeMore(s *session) {
	t.g.reading = s.active.undecoded.read
	if !t.g.decode(s, &s.active.undecoded.Message) {
		t.dropUndecoded(s)
	}
	t.g.reading = 0
}

func (t *throttle) dropUndecoded(s *session) {
	if u := s.active.undecoded; u != nil {
		t.undecoded -= u.kept
		s.active.undecoded = nil
	}
}
