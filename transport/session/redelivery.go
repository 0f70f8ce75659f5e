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
	upTo  uint64 // highest seq written to a session that left its backlog unacked
	bytes bucket // overdrawn by a page at most
}

// keepWritten of a session that ends, where the next one will be written its backlog again.
func (g *Gateway) keepWritten(s *session) {
	if s.cursor < min(s.written, s.backlog) {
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

// pageBytes is how much the session may ask for now; 0 where it has to wait.
func (g *Gateway) pageBytes(s *session) uint32 {
	switch r := g.redelivering(s); {
	case r == nil:
		return limits.PageBytes
	case r.bytes.take(g.clock(), 0, redeliveryRate) > 0:
		return 0
	default:
		return uint32(min(max(limits.RedeliveryBurst-r.bytes.taken, slowPage), limits.PageBytes))
	}
}

// countRedelivered counts those of a page's entries that an earlier session was written.
func (g *Gateway) countRedelivered(s *session, entries []*storepb.Entry) {
	r := g.redelivering(s)
	if r == nil {
		return
	}
	for _, e := range entries {
		if s.written < e.GetSeq() && e.GetSeq() <= r.upTo {
			size := min(uint32(e.SizeVT()), limits.RedeliveryStart-s.redelivered) //nolint:gosec // a message at most
			s.redelivered += size
			r.bytes.taken += float64(size)
		}
	}
}

// pace has a session wait for the next sweep.
func (g *Gateway) pace(s *session) {
	if s.stream != paced {
		s.stream = paced
		g.paced = append(g.paced, s)
		g.metrics.Paced.Inc()
	}
}

// pullPaced has the sessions that wait try again.
func (g *Gateway) pullPaced() {
	waiting := g.paced
	g.paced = nil
	for _, s := range waiting {
		if s.state == attached && s.stream == paced {
			s.stream = lagging
			g.pull(s)
		}
	}
}
