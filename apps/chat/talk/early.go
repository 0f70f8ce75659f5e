package talk

import (
	"cmp"
	"slices"
	"time"
)

// An early change is one whose target this device lacks. Another device's history may be on its way
// with the target, as it was before the change.
const (
	earlyChangesKept = 1000
	earlyChangeLife  = 30 * 24 * time.Hour // the server keeps a history file for as long, by default
)

// EarlyChanges returns what a rewritten history needs besides Events. They are not among those,
// because this device cannot vouch for them to another.
func (m *Model) EarlyChanges() (events []Event) {
	for _, e := range m.early {
		events = append(events, e)
	}
	return events
}

// hasTarget does not count the server's copy of a message, which an import replaces.
func (m *Model) hasTarget(change Arrived) bool {
	c := m.conversations[change.Conversation]
	if c == nil {
		return false
	}
	_, pending := c.pending(change.Body.ReplyTo)
	return pending != nil || c.find(func(l *Line) bool { return l.ID == change.Body.ReplyTo && !l.paged }) != nil
}

func (m *Model) keepIfEarly(change Arrived) (out []Effect) {
	if m.hasTarget(change) || slices.Contains(m.early, change) {
		return nil
	}
	if change.Body.Kind == KindDeletion {
		out = m.dropEarly(func(e Arrived) bool {
			deletes := e.From == change.From || change.Body.ByAdmin
			asProtected := e.Body.Protection != Encrypted || change.Body.Protection == Encrypted
			return e.changes(change.Conversation, change.Body.ReplyTo) && e.Body.Kind == KindEdit && deletes && asProtected
		})
	}
	m.early = append(m.early[max(0, len(m.early)+1-earlyChangesKept):], change)
	return append([]Effect{Save{change}}, out...)
}

func (e Arrived) changes(conversation, id string) bool {
	return e.Conversation == conversation && e.Body.ReplyTo == id
}

// applyEarly applies the changes that have waited for a message. The device may not have known then
// that the conversation is encrypted, so it checks that the server cannot have written them.
func (m *Model) applyEarly(target Arrived) (out []Effect) {
	for _, e := range m.takeEarly(func(e Arrived) bool { return e.changes(target.Conversation, target.ID) }) {
		if e.Body.Protection == Encrypted || target.Body.Protection == "" {
			out = append(out, m.arrived(e)...)
		}
	}
	return out
}

// expireEarly drops the changes whose targets can no longer come, or would have disappeared.
func (m *Model) expireEarly(now time.Time) []Effect {
	return m.dropEarly(func(e Arrived) bool {
		life := cmp.Or(m.conversations[e.Conversation].TimerAt(e.Time), earlyChangeLife)
		return now.Sub(time.UnixMilli(int64(e.Time>>16))) >= min(life, earlyChangeLife)
	})
}

// dropEarly rewrites the history if it drops an edit, because that has a message's text.
func (m *Model) dropEarly(match func(Arrived) bool) []Effect {
	if !slices.ContainsFunc(m.takeEarly(match), func(e Arrived) bool { return e.Body.Kind == KindEdit }) {
		return nil
	}
	return append(m.saveDraft(m.Open), Purge{})
}

func (m *Model) takeEarly(match func(Arrived) bool) (taken []Arrived) {
	m.early = slices.DeleteFunc(m.early, func(e Arrived) bool {
		matches := match(e)
		if matches {
			taken = append(taken, e)
		}
		return matches
	})
	return taken
}
