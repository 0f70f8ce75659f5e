package talk

import (
	"math"
	"slices"
	"time"
)

// TimerUntold: a member or the server lacks a conversation's last timer.
type TimerUntold struct{ Conversation string }

// TimerUnsure: this device may have missed a change of a conversation's timer, or of all if it names none.
type TimerUnsure struct{ Conversation string }

func (TimerUntold) event() {}
func (TimerUnsure) event() {}

// timerGap is what has happened since the last timer. The higher value wins.
type timerGap uint8

const (
	noGap timerGap = iota
	untold
	unsure
)

func (m *Model) noteTimerGap(e Event, peer string, gap timerGap) (out []Effect) {
	for _, c := range m.conversations {
		if (peer == "" || peer == c.Peer) && c.HasTimers() && c.timerGap < gap {
			c.timerGap, out = gap, []Effect{Save{e}}
		}
	}
	return out
}

func (g timerGap) events(peer string) []Event {
	return [][]Event{untold: {TimerUntold{peer}}, unsure: {TimerUnsure{peer}}}[g]
}

// HasTimers reports whether the timer was ever set.
func (c *Conversation) HasTimers() bool { return len(c.timers) > 0 }

// ServerNeedsTimer reports whether a timer is on that later devices get from the server.
func (c *Conversation) ServerNeedsTimer() bool {
	return c.timerGap == noGap && c.TimerAt(math.MaxUint64) > 0 &&
		(IsGroup(c.Peer) || c.timers[len(c.timers)-1].Body.Protection != Encrypted)
}

// UntoldTimer returns the timer to set again, or 0. That must not undo a change that is on its way.
func (m *Model) UntoldTimer(peer string) time.Duration {
	c := m.Conversation(peer)
	if c == nil || c.timerGap != untold || m.Link.State != Online ||
		slices.ContainsFunc(c.Pending, func(l *Line) bool { return l.Body.Kind == KindTimer }) {
		return 0
	}
	return c.TimerAt(math.MaxUint64)
}
