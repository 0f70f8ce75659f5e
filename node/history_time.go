package node

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
)

// History ages by a stored time, which follows the clocks at no more than historyPace times the
// uptime. So a clock that is years ahead at a start deletes little before somebody notices.
const (
	historyPace = 2
	// historySlack is how far history may age beyond the stored time at once.
	historySlack = 2 * time.Hour
	// A stored time that is historyStale off the clock is replaced once a node has known it for historyRest.
	historyStale, historyRest = time.Hour, 10 * time.Minute
	// historyLate is the lag from which the status has a problem.
	historyLate = 24 * time.Hour
)

// historyTime is Settings.HistoryTime, and how long this run of the node has known it.
type historyTime struct {
	stored uint64
	known  time.Duration
}

func (t historyTime) paced() uint64 { return t.stored + historyPace*millis(t.known) }

// lag returns actor.Retention.Lag.
func (t historyTime) lag(now uint64) uint64 { return now - min(now, t.paced()+millis(historySlack)) }

// next returns the time to store, which is mostly the stored one.
func (t historyTime) next(now uint64, witnesses []agent.Witness) uint64 {
	// This node's clock alone must not lower the time: it may be the one that is wrong.
	reached := slices.ContainsFunc(witnesses, func(w agent.Witness) bool { return w.Clock+millis(historyStale) >= t.stored })
	switch {
	case t.stored == 0 || !reached:
		return now
	case t.known >= historyRest && now >= t.stored+millis(historyStale):
		return min(now, t.paced())
	}
	return t.stored
}
