package talk

import (
	"cmp"
	"slices"
)

// Absent: the user Conversation has no device that could read a message. The unsent lines of that
// conversation wait outside the SDK's queue until Returned. Number is the safety number, if there is one.
type Absent struct{ Conversation, Number string }

// Returned: an absent user has a device that can read, and Number is the safety number now.
// Expired has the ids of the lines whose files the server no longer has.
type Returned struct {
	Conversation, Number string
	Expired              []string
}

func (Absent) event()   {}
func (Returned) event() {}

func (m *Model) absent(e Absent) []Effect {
	c := m.at(e.Conversation)
	if c.absence != nil || len(c.Unsettled()) == 0 {
		return nil
	}
	c.absence = &e
	out := []Effect{Save{e}}
	for _, l := range c.Pending {
		if !l.failed {
			out = append(out, c.hold(l))
		}
	}
	return out
}

// hold marks a line as waiting for the absent user.
func (c *Conversation) hold(l *Line) Effect {
	l.Why = c.Peer + " has no device that could read it; it will be sent when " + c.Peer + " is back with an app that encrypts"
	return Moved{c, l, Waiting}
}

// addPending adds a new outgoing line, behind those that wait.
func (c *Conversation) addPending(l *Line) {
	c.Pending = append(c.Pending, l)
	if c.absence != nil {
		c.hold(l)
	}
}

// dispatch returns the effects that send a new line, or show that it waits.
func (c *Conversation) dispatch(l *Line) []Effect {
	if c.absence != nil {
		return []Effect{Moved{c, l, Waiting}}
	}
	return []Effect{c.post(l), Moved{c, l, WaitsHere}}
}

func (c *Conversation) post(l *Line) Post {
	return Post{Conversation: c.Peer, ID: l.ID, Text: l.typed, Content: l.content, SafetyNumber: l.boundTo}
}

// ResetRefusal says why a line that has waited for a user was not sent.
func ResetRefusal(user string) string {
	return "the safety number with " + user + " changed while it waited; /back takes it back, to send it again"
}

// returned sends the lines that wait. The refusals are saved first, so that a crash cannot release them.
func (m *Model) returned(e Returned) (out []Effect) {
	c := m.at(e.Conversation)
	if c.absence == nil {
		return nil
	}
	// A password is enough for a reset, so the user decides whether the new key gets the lines.
	reset := e.Number != "" && c.absence.Number != "" && e.Number != c.absence.Number
	for _, p := range c.Unsettled() {
		refusal := Settled{Conversation: c.Peer, ID: p.ID}
		switch {
		case reset:
			refusal.Refusal = ResetRefusal(c.Peer)
		case slices.Contains(e.Expired, p.ID):
			refusal.Refusal = "the file expired on the server while it waited"
		default:
			continue
		}
		out = append(out, m.settled(refusal)...)
	}

	// The key can still change before a line is encrypted, so the SDK checks the number again.
	number := c.absence.Number
	c.absence = nil
	out = append(out, Save{Returned{Conversation: c.Peer}})
	for _, l := range c.Pending {
		if !l.failed {
			l.Why, l.boundTo = "", cmp.Or(l.boundTo, number)
			out = append(out, c.dispatch(l)...)
		}
	}
	return out
}

// UnsettledBefore returns the id of the last line without a result that was written before the line id, or "".
func (c *Conversation) UnsettledBefore(id string) string {
	i, _ := c.pending(id)
	for _, l := range slices.Backward(c.Pending[:max(i, 0)]) {
		if !l.failed {
			return l.ID
		}
	}
	return ""
}

// IsAbsent reports whether the conversation's unsent lines wait for its user.
func (c *Conversation) IsAbsent() bool { return c.absence != nil }

// Held counts the unsent lines that wait for absent users.
func (m *Model) Held() int {
	n := 0
	for _, c := range m.conversations {
		if c.IsAbsent() {
			n += len(c.Unsettled())
		}
	}
	return n
}
