package conns

import (
	"math"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A network failure can end a million connections at once, and the remaining ones must not wait for all
// that work. So the handler hears of closed connections a few at a time.
const (
	closedTime = 2 * time.Millisecond // of a round
	// closedKept is the largest capacity of Conns.closed that is kept between rounds.
	closedKept = 4096
	// closedSlowedMax is the length of Conns.closed from which nothing slows the reports, so that it stops growing.
	closedSlowedMax = 1 << limits.ConnIndexBits
)

type closedEvent struct {
	id   ID
	code uint16
	err  error
}

// SlowReportsWhile has Poll report only one closed connection in each limits.SlowDisconnect while behind returns true.
// It is for a handler that passes the work to others, whom the time of its own round does not protect.
func (c *Conns) SlowReportsWhile(behind func() bool) { c.behind = behind }

func (c *Conns) reportsAreSlowed() bool {
	return len(c.closed) > 0 && len(c.closed) < closedSlowedMax && c.behind != nil && c.behind()
}

// untilReport returns how long Poll may wait, if some closed connections are not reported yet.
func (c *Conns) untilReport() (until time.Duration, some bool) {
	if c.reportsAreSlowed() {
		return limits.SlowDisconnect, true
	}
	return 0, len(c.closed) > 0
}

func (c *Conns) reportClosedInRound(now time.Time) {
	most := math.MaxInt
	if c.reportsAreSlowed() {
		most = int(now.Sub(c.reportedAt) / limits.SlowDisconnect)
	}
	if most > 0 {
		c.reportedAt = now
		c.reportClosed(most, closedTime)
	}
}

// reportClosed is the only caller of Handler.Closed. It stops after most connections or when the time is up, and the
// next round continues.
func (c *Conns) reportClosed(most int, within time.Duration) {
	begin := c.cfg.Clock()
	for done := 0; c.reported < len(c.closed); done++ { // the handler may close others
		if done == most || done > 0 && c.cfg.Clock().Sub(begin) >= within { // one close can notify hundreds of watchers
			return
		}
		ev := c.closed[c.reported]
		c.handler.Closed(ev.id, ev.code, ev.err)
		c.reported++
	}
	clear(c.closed)
	c.closed, c.reported = c.closed[:0], 0
	if cap(c.closed) > closedKept {
		c.closed = nil
	}
}
