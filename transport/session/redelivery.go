package session

import (
	"github.com/rookery-im/rookery/internal/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A hello of a few bytes has a backlog read and written, and again with the next hello
// where it was not acked. So a device whose sessions keep ending that way begins them
// slowly. It may be on a bad link, and is not blamed: it is read from as ever, entries keep
// coming whoever else attacks the node, and a session that lasts gets up to full speed.
// What is written for the first time never counts: its sender has paid for that.
var redeliveryRate = Rate{PerSecond: limits.Redelivery, Burst: limits.RedeliveryBurst}

// slowPage is the bytes of a page when the rate is used up.
const slowPage = limits.Redelivery / 8

// redelivery is what a device's allowance knows of entries that are written again.
type redelivery struct {
	upTo  uint64 // highest seq written to a session that left it unacked
	bytes bucket // overdrawn by a page at most
}

// keepWritten of a session that ends, where the next one may be written some of that again.
func (g *Gateway) keepWritten(s *session) {
	if s.state == attached && s.cursor < s.written {
		a := g.allow(s)
		a.again.upTo = max(a.again.upTo, s.written)
		g.leave(a)
	}
}

// redelivering is where the session's next entry counts, or nil where it does not.
func (g *Gateway) redelivering(s *session) *redelivery {
	a := g.allowances[owner{s.user, s.device}]
	if a == nil || s.drained || s.written >= a.again.upTo || s.redelivered >= limits.RedeliveryStart {
		return nil
	}
	return &a.again
}

// left is how many bytes may be written again now; below 0 where it is overdrawn.
func (r *redelivery) left(clock int64) float64 {
	r.bytes.take(clock, 0, redeliveryRate)
	return limits.RedeliveryBurst - r.bytes.taken
}

// pageBytes is how much the session may ask for. It always may ask: its first Pull is
// what makes it its device's session.
func (g *Gateway) pageBytes(s *session) uint32 {
	if r := g.redelivering(s); r != nil {
		return uint32(min(max(r.left(g.clock()), slowPage), limits.PageBytes))
	}
	return limits.PageBytes
}

// mayWrite says whether a page is written now, and counts it then. If not, it is asked for again.
func (g *Gateway) mayWrite(s *session, entries []*storepb.Entry) bool {
	r := g.redelivering(s)
	if r == nil {
		return true
	}
	size := 0
	for _, e := range entries {
		if s.written < e.GetSeq() && e.GetSeq() <= r.upTo {
			size += e.SizeVT()
		}
	}
	if size > 0 && r.left(g.clock()) < 0 {
		g.pace(s)
		return false
	}
	counts := min(uint32(size), limits.RedeliveryStart-s.redelivered) //nolint:gosec // a page
	s.redelivered += counts
	r.bytes.taken += float64(counts)
	return true
}

// pace has a session wait for a later sweep.
func (g *Gateway) pace(s *session) {
	if s.stream != paced {
		s.stream = paced
		g.paced = append(g.paced, s)
		g.metrics.Paced.Inc()
	}
}

// pullPaced has the sessions that have waited enough ask again.
func (g *Gateway) pullPaced() {
	waiting := g.paced
	g.paced = nil
	for _, s := range waiting {
		switch r := g.redelivering(s); {
		case s.state != attached || s.stream != paced:
		case r != nil && r.left(g.clock()) < 0:
			g.paced = append(g.paced, s)
		default:
			s.stream = lagging // where it is adrift, until it is attached again
			g.pull(s)
		}
	}
}
