package session

import (
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/cost"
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

// blame charges a session's device for work that it could have avoided.
func (g *Gateway) blame(s *session, units float64) {
	g.activity(s).effort.Penalize(g.at, units, g.offenders, g.cfg.Limits.effort())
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
func (l Limits) effort() cost.Limit {
	return cost.Limit{
		PerSecond: max(l.Frames.PerSecond*frameEffort, l.Sends.PerSecond*sendEffort),
		Burst:     max(float64(l.Frames.Burst)*frameEffort, limits.Message),
		MaxDebt:   overdraft,
	}
}

// Costs of WebSocket frames that complete no message, see Overhead.
const (
	overheadCost  = 16  // units for one frame
	overheadFree  = 8   // so few frames cost less than the read that brought them
	overheadFlood = 256 // frames beyond this many in one read are a penalty
)

// anonymousLimit sizes the budget of a connection before hello. The burst
// covers a hello with the longest token in fragments of one byte.
var anonymousLimit = cost.Limit{PerSecond: 32 << 10, Burst: 2 * limits.Token * overheadCost, MaxDebt: overdraft}

// Overhead charges for the non-final and control WebSocket frames that one read
// brought, and pauses reading if that overdraws the budget. Such frames count in
// no rate limit, and a million of them fit into a few megabytes.
func (g *Gateway) Overhead(conn uint64, frames int) {
	if frames <= overheadFree {
		return // in particular, a heartbeat does not wake a hibernated session
	}
	s := g.find(conn)
	if s == nil || s.ended() {
		return
	}
	g.look()
	b, limit := g.budget(s)
	flood := max(0, frames-overheadFlood)
	b.Penalize(g.at, float64(flood*overheadCost), g.offenders, limit)
	if b.Charge(g.at, float64((frames-flood)*overheadCost), limit) {
		g.rest(s)
	}
}

// budget returns the budget of the session's device, or before hello that of
// the connection.
func (g *Gateway) budget(s *session) (*cost.Budget, cost.Limit) {
	if s.user != "" {
		return &g.activity(s).effort, g.cfg.Limits.effort()
	}
	if s.anonymous == nil {
		s.anonymous = new(cost.Budget)
	}
	return s.anonymous, anonymousLimit
}

// charge a session for a message, and rest it where it has had its share.
func (g *Gateway) charge(s *session, bytes, frames int, broken bool) {
	if s.state != attached && s.busy == nil {
		return // a hello is bounded by arrivals, what is none by beforeWelcome
	}
	if broken {
		g.blame(s, float64(bytes)*(brokenEffort-1))
	}
	if g.activity(s).effort.Charge(g.at, float64(bytes+frames*frameEffort), g.cfg.Limits.effort()) {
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
	a.effort.Warn()
	if a.effort.Overdrawn(g.at, g.cfg.Limits.effort()) {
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
		b, limit := g.budget(s)
		if b.Offender() {
			g.offenders++
		}
		switch {
		case s.state == closing:
			s.resting = false
		case s.state == attaching, b.Overdrawn(g.at, limit):
			kept = append(kept, s)
		case s.busy == nil || s.busy.undecoded == nil:
			s.resting = false
			b.Warn()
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
