package conns

import "github.com/rookery-im/rookery/transport/cost"

// OverheadHandler is an optional interface of a Handler. Non-final and control frames
// deliver no message, so no rate limit counts them, and a million fit into a few
// megabytes. The handler throttles a flood of them by calling Pause.
type OverheadHandler interface {
	// Overhead reports how many such frames one read has brought. A pause that begins
	// in this call does not extend Config.Partial.
	Overhead(id ID, frames int)
}

// echoLimit is the budget, in frames, that all echo connections share: they have no
// session to charge. The sweep resumes those that it has paused.
var echoLimit = cost.Limit{PerSecond: 256 << 10, Burst: 64 << 10, MaxDebt: 4 << 20}

func (c *Conns) chargeOverhead(id ID, r *record, frames int) {
	if frames == 0 || r.state != open {
		return
	}
	wasPaused := r.paused()
	if r.flags&isEcho == 0 {
		if h, ok := c.handler.(OverheadHandler); ok {
			h.Overhead(id, frames)
		}
	} else if c.echoBudget.Charge(c.cfg.Clock(), float64(frames), echoLimit) {
		c.Pause(id)
		c.table.schedule(id, c.now)
	}
	if !wasPaused && r.paused() {
		r.flags |= overheadPause
	}
}

// resumeEcho resumes a throttled echo connection, or has the next sweep try again.
func (c *Conns) resumeEcho(id ID) {
	if c.echoBudget.Overdrawn(c.cfg.Clock(), echoLimit) {
		c.table.schedule(id, c.now.plus(1))
	} else {
		c.Resume(id)
	}
}
