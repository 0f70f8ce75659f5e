package session

import (
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
)

// Effort is what a session's messages cost the loop that everybody shares, in
// bytes: their own, more for a frame that does not fit the schema, since to say
// why takes several looks at it, and something for each frame. The rates answer
// what is too much; but to answer is work as well, and a client that does not
// care may ask for it without an end. So past the burst that the rates allow a
// session is not read from until it has made up for it.
const (
	frameEffort  = 512                // bytes that a frame counts as, however small
	partsOfFrame = 16                 // dear parts that count as a frame more, see frames.Decoder.Parts
	sendEffort   = 8 << 10            // bytes of each send that its rate allows for, in the long run
	brokenEffort = 32                 // times what a message with a broken frame counts
	faultEffort  = 16 << 10           // bytes that an answer which is an error counts as
	watchEffort  = 8 << 10            // bytes that a user counts as who begins or ends to be watched: an actor is asked
	wasteEffort  = 4 * limits.Message // bytes that a connection counts as which ends within a message
	lostEffort   = limits.Message     // bytes that a session counts as which ends for what it said: another will begin

	// overdraft is what may have to be made up for beyond the burst, whatever was done:
	// as much as the dearest message costs. Nobody is shut out for hours.
	overdraft = brokenEffort * limits.Message
)

// effort is a bucket that may be overdrawn.
type effort struct {
	level    float64 // bytes not made up for
	at       time.Time
	wrong    float64 // of level, for what its device could have known better
	offender bool    // that has been most of the level ever since it was overdrawn
	warned   bool    // an offender that has had a rest, or a new session, in which to mend its ways
}

// blame a session's device for effort that it could have spared the node; it is judged with its
// next message, or its next session. Accounts are cheap, and a share for each would be
// no bound: so offenders who go on have one share together, each paying as many times as there are
// of them at rest. To all others a mistake costs the same, whoever attacks the node.
func (g *Gateway) blame(s *session, bytes float64) {
	e := &g.activity(s).effort
	e.add(g.at, 0, g.cfg.Limits)
	if e.warned {
		bytes *= float64(max(1, g.offenders))
	}
	e.wrong += bytes
	e.add(g.at, bytes, g.cfg.Limits)
}

// avoidable says whether an error is the client's doing, and not the node's or the recipient's.
func avoidable(code fault.Code) bool {
	switch code {
	case fault.InvalidArgument, fault.PayloadTooLarge, fault.RateLimited, fault.NotFound, fault.PermissionDenied:
		return true
	default:
		return false
	}
}

// bounds of effort: bytes a second, and the burst. What the rates of frames
// allow passes, and what that of sends does where they are of a common size: a
// megabyte a second with the defaults, and four at once.
func (l Limits) effort() (perSecond, burst float64) {
	perSecond = max(l.Frames.PerSecond*frameEffort, l.Sends.PerSecond*sendEffort)
	return perSecond, max(float64(l.Frames.Burst)*frameEffort, limits.Message)
}

// add takes effort in and says whether it is too much by now.
func (e *effort) add(now time.Time, bytes float64, limit Limits) bool {
	perSecond, burst := limit.effort()
	left := max(0, e.level-max(0, now.Sub(e.at).Seconds())*perSecond)
	if left < e.level {
		e.wrong *= left / e.level
	}
	e.level = min(left+bytes, burst+overdraft)
	e.wrong = min(e.wrong, e.level)
	e.offender = e.wrong > e.level/2 && (e.offender || e.level > burst)
	e.warned = e.warned && e.offender
	e.at = now
	return e.level > burst
}

// heavy says that most of the burst is used up: more is said than the rates allow in the long run.
func (e *effort) heavy(now time.Time, limit Limits) bool {
	const most = 0.75
	perSecond, burst := limit.effort()
	return e.level > most*burst && e.level-now.Sub(e.at).Seconds()*perSecond > most*burst
}

// charge a session for a message, and rest it where it has had its share.
func (g *Gateway) charge(s *session, bytes, frames int, broken bool) {
	if s.state != attached && s.busy == nil {
		return // a hello is bounded by arrivals, what is none by beforeWelcome
	}
	if broken {
		g.blame(s, float64(bytes)*(brokenEffort-1))
	}
	if g.activity(s).effort.add(g.at, float64(bytes+frames*frameEffort), g.cfg.Limits) {
		g.rest(s)
	}
}

func (g *Gateway) rest(s *session) {
	if s.resting {
		return
	}
	s.resting = true
	g.resting = append(g.resting, s)
	g.metrics.Rests.Inc()
	g.conns.Read(s.conn, Pause)
}

// Wasted says that a connection ends within a message, or with something that was
// none: what came of it had to be read nevertheless. Its device makes up for that in
// its next session. Closed follows.
func (g *Gateway) Wasted(conn uint64) {
	if s := g.find(conn); s != nil && s.user != "" {
		g.look()
		g.blame(s, wasteEffort)
	}
}

// restOn has a new session go on with what its device has not made up for.
func (g *Gateway) restOn(s *session) {
	a := g.allowances[owner{s.user, s.device}]
	if a == nil {
		return
	}
	a.effort.warned = a.effort.offender
	if a.effort.add(g.at, 0, g.cfg.Limits) {
		g.activity(s) // by which it is known when that is over
		g.rest(s)
	}
}

// wake goes on with the sessions that have rested enough.
func (g *Gateway) wake() {
	g.offenders, g.decoding = 0, false
	if len(g.resting) == 0 {
		return
	}
	g.look()
	kept := g.resting[:0]
	var turn *session // to decode on: one in a round, which then goes to the end of the line
	for _, s := range g.resting {
		if s.busy.effort.offender {
			g.offenders++
		}
		switch {
		case s.state == closing:
			s.resting = false
		case s.state == attaching, s.busy.effort.add(g.at, 0, g.cfg.Limits):
			kept = append(kept, s)
		case s.busy.undecoded == nil:
			s.resting = false
			s.busy.effort.warned = s.busy.effort.offender
			g.readOn(s)
		case turn == nil && len(s.busy.held) == 0 && !s.leaving:
			turn = s
		default:
			kept = append(kept, s)
		}
	}
	clear(g.resting[len(kept):])
	g.resting = kept
	if turn != nil {
		g.resting, g.decoding = append(g.resting, turn), true
		g.decodeOn(turn)
	}
}

// readOn reads a session again, unless something else keeps it from that.
func (g *Gateway) readOn(s *session) {
	if !s.resting && !s.leaving && s.state != attaching && s.state != closing && (s.busy == nil || len(s.busy.held) == 0) {
		g.conns.Read(s.conn, Resume)
	}
}
