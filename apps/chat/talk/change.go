package talk

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// The first three kinds are changes: they alter the message Body.ReplyTo, and have no line
// of their own once they are sent. KindDeleted is what a deletion leaves of its target.
const (
	KindReaction = "reaction"
	KindEdit     = "edit"
	KindDeletion = "deletion"
	KindDeleted  = "deleted"
)

func (b Body) isChange() bool {
	return b.Kind == KindReaction || b.Kind == KindEdit || b.Kind == KindDeletion
}

// KindCustom is an application's own message. Its Label is its type, as is that of an edit that replaces it whole.
const KindCustom = "custom"

func (b Body) editable() bool { return b.Kind == "" || b.File != "" || b.isCustom() }

// isCustom is false for a malformed custom message, of which only the size is known.
func (b Body) isCustom() bool { return b.Kind == KindCustom && b.Size == 0 }

func (b Body) customType() plain.Text {
	if b.isCustom() {
		return b.Label
	}
	return ""
}

func (l *Line) edit(e Arrived) {
	l.Body.Text, l.Edited, l.editOrder = e.Body.Text, e.Time, e.Order
	if l.Body.isCustom() && e.Body.Label != "" {
		l.Body.Label = e.Body.Label
	}
}

// rank decides which of a user's changes of one message counts.
type rank struct{ order, time uint64 }

func (e Arrived) rank() rank { return rank{e.Order, e.Time} }

// above goes by order. Older histories have changes without one, so those go by time.
func (r rank) above(other rank) bool {
	if r.order == 0 || other.order == 0 {
		return r.time > other.time
	}
	return r.order > other.order
}

// Reaction is a user's latest reaction to a line. Emoji is empty if the user removed it.
type Reaction struct {
	User  string
	Emoji plain.Text
	rank  rank
	id    string
}

// Composed: an outgoing message other than plain text was queued. Kind and Payload are as
// the SDK takes them. Typed is the command that made the message, for taking it back.
type Composed struct {
	Conversation, ID, Typed string
	At                      time.Time
	Body                    Body
	Kind                    uint8
	Payload                 []byte
}

// Changed: Change has altered Line. The line mode prints it.
type Changed struct {
	Conversation *Conversation
	Line         *Line
	Change       Arrived
}

// Purge rewrites the history, which still holds a deleted message.
type Purge struct{}

func (Composed) event() {}
func (Changed) effect() {}
func (Purge) effect()   {}

// Compose queues a message, and returns the effects that save and send it.
func (m *Model) Compose(e Composed) []Effect {
	m.advance(e.At)
	m.composed(e)
	c := m.at(e.Conversation)
	_, l := c.pending(e.ID)
	return slices.Concat([]Effect{Save{e}}, c.dispatch(l), m.watch())
}

func (m *Model) composed(e Composed) {
	if c := m.at(e.Conversation); !c.Knows(m.Me, e.ID) {
		c.addPending(&Line{ID: e.ID, From: m.Me, At: e.At, Body: e.Body, typed: e.Typed, content: &e})
	}
}

// lacksRight reports whether e is an encrypted deletion of another's message, by someone whom this device
// does not take for an admin. Other devices may obey it, so the user is told.
func (m *Model) lacksRight(e Arrived) bool {
	c := m.conversations[e.Conversation]
	if c == nil || !IsGroup(c.Peer) || e.Body.Kind != KindDeletion || e.Body.Protection != Encrypted || e.Body.ByAdmin || c.Knows(e.From, e.Body.ReplyTo) {
		return false
	}
	return c.find(func(l *Line) bool { return l.ID == e.Body.ReplyTo && l.Body.Kind != KindDeleted }) != nil
}

// changeArrived saves and applies a change, unless it alters nothing.
func (m *Model) changeArrived(e Arrived) []Effect {
	c := m.conversations[e.Conversation]
	if c == nil {
		return nil
	}
	e = c.asReactionRemoval(e)
	c.Past.note(e)
	// After a reconnect, a change can overtake the result of the line that it alters.
	if _, l := c.pending(e.Body.ReplyTo); l != nil && !l.failed && len(l.early) < linesKept {
		l.early = append(l.early, e)
		return []Effect{Save{e}}
	}
	if l := c.placeholder(e.From, e.Body.ReplyTo); l != nil && e.Body.Kind == KindEdit && len(l.early) < linesKept {
		l.early = append(l.early, e)
		return []Effect{Save{e}}
	}
	if out := m.change(c, e); out != nil {
		return append([]Effect{Save{e}}, out...)
	}
	return nil
}

// asReactionRemoval turns the server's deletion of a reaction into the empty reaction that takes it back.
// Without history, the server may know only the reaction's id.
func (c *Conversation) asReactionRemoval(e Arrived) Arrived {
	if e.Body.Kind != KindDeletion || e.Body.RemovedBy == "" || c.Knows(e.From, e.Body.ReplyTo) {
		return e
	}
	named := func(r Reaction) bool { return r.User == e.From && r.id == e.Body.ReplyTo }
	if l := c.find(func(l *Line) bool { return slices.ContainsFunc(l.Reactions, named) }); l != nil {
		e.Body.Kind, e.Body.ReplyTo = KindReaction, l.ID
	}
	return e
}

// change applies a change. The highest rank wins, so one that is delivered
// again cannot bring an older text back.
func (m *Model) change(c *Conversation, e Arrived) []Effect {
	l := c.find(func(l *Line) bool {
		return l.ID == e.Body.ReplyTo && (l.From == e.From || e.Body.Kind == KindReaction || e.Body.ByAdmin)
	})
	if l == nil || l.Body.Kind == KindTimer { // only another timer ends a timer
		return nil
	}
	if l.Body.Kind == KindDeleted {
		if e.Body.Kind == KindDeletion && l.noteOwn(e, m.Me) {
			return []Effect{} // it is saved, because it repeats a deletion that was lost
		}
		return nil
	}
	switch e.Body.Kind {
	case KindReaction:
		if !l.react(Reaction{e.From, e.Body.Text, e.rank(), e.ID}) {
			return nil
		}
	case KindEdit:
		// The user's own lines may have no device, so only another's 0 means the backend.
		overridesBackend := l.From != m.Me && l.Device == 0 && e.Device != 0
		if overridesBackend || !l.Body.editable() || !e.rank().above(rank{l.editOrder, l.Edited}) {
			return nil
		}
		l.edit(e)
	case KindDeletion:
		out := m.dismiss(c, l)
		l.Body, l.Edited, l.Reactions, l.early, l.own = Body{Kind: KindDeleted, Lifetime: l.Body.ownLifetime()}, 0, nil, nil, nil
		l.noteOwn(e, m.Me)
		// The rewritten history has the current draft, so the draft must count as saved.
		return append(append(out, m.saveDraft(m.Open)...), Changed{c, l, e}, Purge{})
	}
	l.noteOwn(e, m.Me)
	return []Effect{Changed{c, l, e}}
}

func (l *Line) react(r Reaction) bool {
	switch i := slices.IndexFunc(l.Reactions, func(o Reaction) bool { return o.User == r.User }); {
	case i < 0:
		l.Reactions = append(l.Reactions, r)
	case r.rank.above(l.Reactions[i].rank):
		l.Reactions[i] = r
	default:
		return false
	}
	return true
}

// find returns the oldest message that matches. A later sender cannot take over a
// message's replies and reactions by repeating its id.
func (c *Conversation) find(match func(*Line) bool) *Line {
	for _, l := range c.Lines {
		if match(l) && !l.IsEvent() {
			return l
		}
	}
	return nil
}

// Quoted returns the message that a line refers to, or nil if it is not here.
func (c *Conversation) Quoted(reply *Line) *Line {
	return c.find(func(l *Line) bool { return l.ID == reply.Body.ReplyTo && l != reply })
}

// changes returns the events that restore a line's edit and reactions. The user's own keep their ids.
func (l *Line) changes(peer string) []Event {
	var events []Event
	add := func(e Arrived) {
		if i := slices.IndexFunc(l.own, func(own Arrived) bool { return own.Body.Kind == e.Body.Kind && own.From == e.From }); i >= 0 {
			e = l.own[i]
		}
		events = append(events, e)
	}
	if l.Edited != 0 {
		add(Arrived{Conversation: peer, From: l.From, Order: l.editOrder, Time: l.Edited,
			Body: Body{Kind: KindEdit, Label: l.Body.customType(), Text: l.Body.Text, ReplyTo: l.ID}})
	}
	for _, r := range l.Reactions {
		add(Arrived{Conversation: peer, ID: r.id, From: r.User, Order: r.rank.order, Time: r.rank.time,
			Body: Body{Kind: KindReaction, Text: r.Emoji, ReplyTo: l.ID}})
	}
	if l.Body.Kind == KindDeleted && l.own != nil {
		events = append(events, l.own[0]) // the deletion
	}
	for _, e := range l.early {
		events = append(events, e)
	}
	return events
}
