package vault

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// A wrong clock of the server can date a timer far ahead. The rules sort timers by time, so that timer would count as
// later than those that followed it, and an end of the timer would come late. Either would remove messages that
// should stay. Only a device that gets the messages in order can tell, so it records the correction.

// maxAhead is how far the time of a timer can be ahead of a right clock.
const maxAhead = time.Hour

// correctTimers runs before a message that has just arrived, or was just sent, is added.
func (m *Machine) correctTimers(l *line) {
	timers := m.timersOf(l.Conversation)
	first := slices.IndexFunc(timers, func(t *line) bool { return isAhead(t, l, m.now()) })
	if first < 0 || m.pending.known[l.identity()] || m.indexes.has(markLine(l.identity())) {
		return // a message that the vault has may precede the timers
	}

	last := timers[len(timers)-1]
	switch {
	case l.role == timer && l.isRule():
		for _, t := range timers[first:] {
			m.add(forgetLine(forgetTimer, l.Conversation, "", t.Time))
		}
	case l.role == ordinary && last.seconds == 0 && isAhead(last, l, m.bestTime()):
		// A timer that is on keeps its date, because the server could backdate l to end older messages.
		if running := first > 0 && timers[first-1].seconds > 0 && timers[first-1].Time < l.Time; running {
			m.AdoptTimer(l.Conversation, 0, uint64(l.Time-1))
		}
	}
}

// isAhead reports whether a timer is dated far after both a new message and a clock.
func isAhead(timer, arrival *line, now time.Time) bool {
	return int64(timer.Time>>16) > max(int64(arrival.Time>>16), now.UnixMilli())+maxAhead.Milliseconds()
}

// timersOf returns a conversation's timers, oldest first. It is cheap enough for every message.
func (m *Machine) timersOf(chat e2ee.Conversation) []*line {
	if m.timers == nil {
		m.timers = m.rules().timers
	}
	return m.timers[chat]
}
