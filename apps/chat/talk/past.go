package talk

import (
	"slices"
	"time"
)

// Past is how much of the server's history a conversation has, from the newest message back.
type Past struct {
	// Before is the cursor of the next page.
	Before string

	end     bool
	from    uint64 // the time from which no line is missing; 0 before the first message
	loading bool
	stale   bool      // the page that is loading must be dropped
	changes []Arrived // that arrived while it was loading, and that it may lack
}

// Listed: the server lists a conversation, with Unread messages up to Order.
type Listed struct {
	Conversation string
	At           time.Time
	Unread       int
	Order        uint64
	Receipt      Receipt // the last one for the user's own messages, or zero
}

// Paged: a page of the server's history has arrived, or has Failed to. Before is empty in the last one.
type Paged struct {
	Conversation, Before string
	Messages             []Arrived
	Failed               bool
}

// Cleared: the user has deleted a conversation's lines up to this time.
type Cleared struct {
	Conversation string
	UpTo         uint64
}

func (Listed) event()  {}
func (Paged) event()   {}
func (Cleared) event() {}

// Complete reports whether the oldest page has been loaded.
func (p *Past) Complete() bool { return p.end }

func (p *Past) restart() { *p = Past{loading: p.loading, stale: p.loading} }

func (p *Past) note(change Arrived) {
	if p.loading && len(p.changes) < linesKept {
		p.changes = append(p.changes, change)
	} else if p.loading {
		p.stale = true
	}
}

// Above returns the lines before one, or all of them for nil.
func (c *Conversation) Above(l *Line) []*Line {
	if l != nil && l.Time != 0 {
		if i := slices.IndexFunc(c.Lines, func(o *Line) bool { return !o.before(l) }); i >= 0 {
			return c.Lines[:i]
		}
	}
	return c.Lines
}

// StartPage reports whether the n lines above l need another page. If so, a Paged event must follow.
func (c *Conversation) StartPage(l *Line, n int) bool {
	p, above := &c.Past, c.Above(l)
	if p.end || p.loading || p.from != 0 && len(above) >= n && above[len(above)-n].Time >= p.from {
		return false
	}
	p.loading = true
	return true
}

func (m *Model) listed(e Listed) []Effect {
	c := m.at(e.Conversation)
	if len(c.Lines) == 0 {
		c.listed, c.touched = e, e.At
	}
	if e.Receipt.Delivered <= c.delivered && e.Receipt.ReadUpTo <= c.seen {
		return nil // or each start would save a receipt for every conversation
	}
	return slices.DeleteFunc(m.receipt(e.Receipt), func(f Effect) bool {
		moved, ok := f.(Moved)
		return ok && moved.Line.paged // the line itself was not announced
	})
}

// doubtful reports whether a line of an encrypted conversation rests on the server's word alone.
func (l *Line) doubtful() bool { return l.paged && l.Body.Protection != "" }

// paged adds what the conversation lacks. It announces only changes of lines that were announced
// themselves, so that a script does not act on old messages.
func (m *Model) paged(e Paged) (out []Effect) {
	c := m.at(e.Conversation)
	was := c.Past
	c.Past.loading, c.Past.stale, c.Past.changes = false, false, nil
	if e.Failed || was.stale {
		return nil
	}
	c.Past.Before, c.Past.end = e.Before, e.Before == ""
	if i := slices.IndexFunc(e.Messages, func(a Arrived) bool { return !a.Body.isChange() }); i >= 0 {
		c.Past.from = e.Messages[i].Time
	}
	for _, a := range e.Messages {
		if a.Conversation == c.Peer {
			out = append(out, m.pagedMessage(c, a)...)
		}
	}
	for _, change := range was.changes {
		out = append(out, m.changeArrived(change)...)
	}
	out = slices.DeleteFunc(out, func(f Effect) bool {
		changed, ok := f.(Changed)
		return ok && changed.Line.paged
	})
	return append(out, m.markRead()...)
}

func (m *Model) pagedMessage(c *Conversation, a Arrived) []Effect {
	byID := func(id string) *Line { return c.find(func(l *Line) bool { return l.ID == id }) }
	switch plaintext := a.Body.Protection == ""; {
	case a.Body.isChange():
		// In an encrypted conversation, the server's word changes only what rests on it already.
		l := byID(a.Body.ReplyTo)
		if l == nil || l.Body.Protection == Encrypted {
			return nil
		}
		if plaintext {
			return m.changeArrived(a)
		}
		if l.doubtful() && l.From == a.From && a.Body.Kind == KindEdit && l.Body.editable() {
			l.edit(a)
		}
		return nil
	case c.Knows(a.From, a.ID), !plaintext && byID(a.ID) != nil:
		return nil
	}
	a.Paged = a.Body.Kind != KindTimer // a timer must outlast a compaction
	return slices.DeleteFunc(m.arrived(a), func(f Effect) bool { _, moved := f.(Moved); return moved })
}

// takeOver removes the paged copy of a message that now arrives, and gives the message its number.
// An older text must not come back until the message's changes follow, so a deleted one stays
// deleted, and a plaintext one gets the copy's changes, which are returned.
func (c *Conversation) takeOver(e Arrived) (_ Arrived, changes []Event) {
	if !c.known[lineKey{e.From, e.ID}] {
		return e, nil
	}
	c.remove(func(l *Line) bool {
		if !l.paged || l.From != e.From || l.ID != e.ID {
			return false
		}
		e.Number = l.Number
		if l.Body.Kind == KindDeleted {
			e.Body = l.Body
		} else if e.Body.Protection == "" && !l.doubtful() {
			changes = l.changes(c.Peer)
		}
		return true
	})
	return e, changes
}

func (m *Model) cleared(e Cleared) (out []Effect) {
	c := m.at(e.Conversation)
	for _, l := range c.Lines { // or the server would go on counting them as unread
		if l.Time <= e.UpTo && l.From != m.Me && !l.IsEvent() && l.Order > c.read {
			out = append(out, Dismiss{c.Peer, l.Order})
		}
	}
	c.remove(func(l *Line) bool { return l.Time <= e.UpTo })
	c.Past.restart()
	c.listed = Listed{}
	m.takeEarly(func(change *Arrived) bool { return change.Conversation == c.Peer && change.Time <= e.UpTo })
	return append(append(out, m.saveDraft(m.Open)...), Purge{})
}

// AsShown gives the server's copy of an encrypted message the body that this device has for it.
func (m *Model) AsShown(a Arrived) Arrived {
	if c := m.conversations[a.Conversation]; c != nil && a.Body.Protection == Unreadable {
		if l := c.find(func(l *Line) bool { return l.From == a.From && l.ID == a.ID }); l != nil {
			a.Body = l.Body
		}
	}
	return a
}
