package talk

import (
	"cmp"
	"maps"
	"slices"
)

// LinesKept is how many lines stay over all conversations.
const LinesKept = 20_000

// Events is the shortest list of events that makes this model again: what a
// history is compacted to. Where there are more lines than are kept, the
// oldest go first. Paged lines are left out, because the server has them.
func (m *Model) Events() []Event {
	var events []Event
	for _, user := range slices.Sorted(maps.Keys(m.names)) {
		events = append(events, Named{user, m.names[user]})
	}
	if m.loose.text != "" {
		events = append(events, Drafted{"", m.loose.text})
	}
	if m.serverAhead != 0 {
		events = append(events, ClockCompared{m.serverAhead})
	}
	for _, group := range slices.Sorted(maps.Keys(m.TimersOwed)) {
		events = append(events, TimerOwed{group, m.TimersOwed[group]})
	}
	horizon := m.horizon(LinesKept)
	for _, peer := range slices.Sorted(maps.Keys(m.conversations)) {
		events = append(events, m.conversations[peer].events(m.Me, horizon)...)
	}
	return events
}

// horizon is the time before which lines go, so that at most so many stay.
func (m *Model) horizon(most int) uint64 {
	var times []uint64
	for _, c := range m.conversations {
		for _, l := range c.Lines {
			if !l.paged {
				times = append(times, l.Time)
			}
		}
	}
	if len(times) <= most {
		return 0
	}
	slices.SortFunc(times, func(a, b uint64) int { return cmp.Compare(b, a) })
	return times[most-1]
}

func (c *Conversation) events(me string, horizon uint64) []Event {
	var events []Event
	for _, l := range c.linesFrom(horizon) {
		events = append(events, Arrived{Conversation: c.Peer, ID: l.ID, From: l.From, Device: l.Device, Order: l.Order, Time: l.Time, Body: l.Body, Number: l.Number})
		events = append(events, l.changes(c.Peer)...)
	}
	for _, l := range c.Pending {
		if l.content != nil {
			events = append(events, *l.content)
		} else {
			events = append(events, Queued{Conversation: c.Peer, ID: l.ID, Text: l.typed, At: l.At})
		}
		events = append(events, l.changes(c.Peer)...)
		if l.failed {
			events = append(events, Settled{Conversation: c.Peer, ID: l.ID, Refusal: l.Why})
		} else if l.boundTo != "" {
			events = append(events, Absent{c.Peer, l.boundTo}, Returned{Conversation: c.Peer})
		}
	}
	if c.absence != nil {
		events = append(events, *c.absence)
	}
	if c.delivered > 0 || c.seen > 0 || len(c.undelivered) > 0 {
		events = append(events, Receipt{Conversation: c.Peer, By: c.Peer, Delivered: c.delivered, ReadUpTo: c.seen, Undelivered: c.undelivered})
	}
	events = append(events, c.reports()...)
	if c.keptUpTo > 0 {
		events = append(events, Kept{c.Peer, c.keptUpTo})
	}
	if c.readElsewhere > 0 {
		events = append(events, Receipt{Conversation: c.Peer, By: me, ReadUpTo: c.readElsewhere})
	}
	if c.read > 0 {
		events = append(events, ReadHere{c.Peer, c.read})
	}
	if c.draft.text != "" {
		events = append(events, Drafted{c.Peer, c.draft.text})
	}
	return events
}
