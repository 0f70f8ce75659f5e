package talk

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// KindTimer is the Body.Kind of a disappearing timer.
const KindTimer = "disappearing messages"

// TimerBody returns the body of a timer.
func TimerBody(seconds uint32) Body {
	b := Body{Kind: KindTimer, Seconds: seconds, Label: "off"}
	if seconds > 0 {
		b.Label = plain.Text("after " + b.Timer().String())
	}
	return b
}

// Timer returns the duration of a timer, which is 0 if it is off.
func (b Body) Timer() time.Duration { return time.Duration(b.Seconds) * time.Second }

// ClockCompared: the server's clock is this far ahead of the device's.
type ClockCompared struct{ Ahead time.Duration }

// Aged: the device's clock shows At. The messages that are due by the server's clock disappear.
type Aged struct{ At time.Time }

// TimerOwed: the server has yet to say which timer a conversation had at the time From. From is 0 once it has.
type TimerOwed struct {
	Conversation string
	From         uint64
}

// TimerAdopted: by the server's word, a conversation had this timer before the device came.
type TimerAdopted struct{ Arrived }

// Kept: no timer deletes a conversation's messages up to this time.
type Kept struct {
	Conversation string
	UpTo         uint64
}

func (Kept) event()          {}
func (ClockCompared) event() {}
func (Aged) event()          {}
func (TimerOwed) event()     {}

// clockTolerance keeps the network's delays from being saved as changes of the clock.
const clockTolerance = time.Second

func (m *Model) stepTimers(e Event) []Effect {
	switch e := e.(type) {
	case ClockCompared:
		if (e.Ahead - m.serverAhead).Abs() > clockTolerance {
			m.serverAhead = e.Ahead
			return []Effect{Save{e}}
		}
	case Kept:
		m.at(e.Conversation).keptUpTo = e.UpTo
	case TimerOwed:
		m.TimersOwed[e.Conversation] = e.From
		return []Effect{Save{e}}
	case TimerAdopted:
		if m.Conversation(e.Conversation).TimerAt(e.Time+1) != e.Body.Timer() {
			return m.arrived(e.Arrived)
		}
	case Aged:
		out, gone := m.expireEarly(e.At.Add(m.serverAhead)), false
		for _, c := range m.conversations {
			gone = c.redateTimers(e.At.Add(max(0, m.serverAhead))) || gone // the server's word must not be enough
			for _, l := range c.expire(e.At.Add(m.serverAhead)) {
				out, gone = append(out, m.dismiss(c, l)...), true
			}
		}
		if gone { // as after a deletion
			return append(append(out, m.saveDraft(m.Open)...), Purge{})
		}
		return out
	}
	return nil
}

// KeepOlder spares the messages that a version without timers has stored. It told the user that it
// keeps them, and it may have missed the timer's end. Call it once the history is read.
func (m *Model) KeepOlder() (out []Effect) {
	for _, c := range m.List() {
		if c.keptUpTo != 0 || !slices.ContainsFunc(c.timers, func(l *Line) bool { return l.Body.Text != "" }) {
			continue
		}
		for _, l := range c.Lines {
			if !l.IsEvent() { // a notice may have the device's time
				c.keptUpTo = l.Time
			}
		}
		out = append(out, Save{Kept{c.Peer, c.keptUpTo}})
	}
	return out
}

// noteTimer makes a line count if it is a timer, unless it may be forged.
func (c *Conversation) noteTimer(l *Line) {
	if l.Body.Kind == KindTimer && l.Body.Warning() == "" {
		if l.Body.Text != "" { // the remark of a version that obeys no timers
			l.Body.Text = "those from before this chat's upgrade are kept"
		}
		c.timers = slices.Insert(c.timers, c.timersBefore(l.Time), l)
	}
}

// HasTimers reports whether the timer was ever set.
func (c *Conversation) HasTimers() bool { return len(c.timers) > 0 }

func (c *Conversation) timersBefore(at uint64) int {
	n, _ := slices.BinarySearchFunc(c.timers, at, func(l *Line, at uint64) int { return cmp.Compare(l.Time, at) })
	return n
}

// TimerAt returns how long a message of this time is kept, or 0 for good. c may be nil.
func (c *Conversation) TimerAt(at uint64) time.Duration {
	if c == nil || c.timersBefore(at) == 0 {
		return 0
	}
	return c.timers[c.timersBefore(at)-1].Body.Timer()
}

// TimerOf returns how long the message with an id is kept, or 0 for good or if it is not here. c may be nil.
func (c *Conversation) TimerOf(id string) time.Duration {
	if c == nil {
		return 0
	}
	l := c.find(func(l *Line) bool { return l.ID == id })
	if l == nil || l.Time <= c.keptUpTo {
		return 0
	}
	return c.keeps(l)
}

// maxAhead is how far the time of a line can be ahead of a right clock.
const maxAhead = time.Hour

// redateTimers moves each timer that a clock far ahead has dated to just before the first line that arrived after it
// with a right date. The timer never moves before a line that arrived earlier. It reports whether a timer has moved.
func (c *Conversation) redateTimers(now time.Time) (moved bool) {
	horizon := now.Add(maxAhead)
	for _, timer := range c.timers {
		if timer.IsEvent() || !timer.Wall().After(horizon) { // an event has no Number
			continue
		}
		var earlier, later uint64
		for _, l := range c.Lines {
			switch {
			case l.IsEvent() || l.Wall().After(horizon):
			case l.paged || l.Number < timer.Number:
				earlier = max(earlier, l.Time)
			case later == 0 && timer.Wall().Sub(l.Wall()) > maxAhead:
				later = l.Time
			}
		}
		if later != 0 {
			timer.Time, moved = max(earlier, later-1), true
		}
	}
	if moved {
		byTime := func(a, b *Line) int { return cmp.Compare(a.Time, b.Time) }
		slices.SortStableFunc(c.timers, byTime)
		sort.SliceStable(c.Lines, func(i, j int) bool { return c.Lines[i].before(c.Lines[j]) })
	}
	return moved
}

// expire removes and returns the messages that are due.
func (c *Conversation) expire(now time.Time) (gone []*Line) {
	c.Lines = slices.DeleteFunc(c.Lines, func(l *Line) bool {
		keep := c.keeps(l)
		due := keep > 0 && l.Time > c.keptUpTo && !l.IsEvent() && l.Body.Kind != KindTimer && !now.Before(l.Wall().Add(keep))
		if due {
			delete(c.known, lineKey{l.From, l.ID})
			gone = append(gone, l)
		}
		return due
	})
	return gone
}

// linesFrom returns the lines from a time on, after the timer that applies to the first of them.
func (c *Conversation) linesFrom(horizon uint64) []*Line {
	lines := slices.DeleteFunc(slices.Clone(c.Lines), func(l *Line) bool { return l.Time < horizon || l.paged })
	n := len(c.timers)
	if len(lines) > 0 {
		n = c.timersBefore(lines[0].Time)
	}
	return slices.Concat(c.timers[max(0, n-1):n], lines)
}
