package talk

import (
	"cmp"
	"slices"
	"time"
)

// An early change is one whose target this device lacks. Another device's history may be on its way
// with the target, as it was before the change.
const (
	earlyChangesKept   = 1000 // edits and reactions
	earlyDeletionsKept = LinesKept
	earlyChangeLife    = 30 * 24 * time.Hour // the server keeps a history file for as long, by default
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
		out = m.dropEarly(func(e *Arrived) bool {
			deletes := e.From == change.From || change.Body.ByAdmin
			asProtected := e.Body.Protection != Encrypted || change.Body.Protection == Encrypted
			return e.changes(change.Conversation, change.Body.ReplyTo) && e.Body.Kind == KindEdit && deletes && asProtected
		})
	}
	m.early = append(m.early, change)
	if change.Body.Kind == KindDeletion {
		m.limitEarly(earlyDeletionsKept, KindDeletion)
	} else {
		m.limitEarly(earlyChangesKept, KindEdit, KindReaction)
	}
	return append([]Effect{Save{change}}, out...)
}

// limitEarly drops one early change of these kinds if there are too many. It takes the oldest of the sender
// who has the most, so that one user's flood cannot push out the changes of the others.
func (m *Model) limitEarly(limit int, kinds ...string) {
	if len(m.early) <= limit {
		return
	}
	bySender, total, most := map[string]int{}, 0, 0
	for i := range m.early {
		if e := &m.early[i]; slices.Contains(kinds, e.Body.Kind) {
			bySender[e.From]++
			total, most = total+1, max(most, bySender[e.From])
		}
	}
	if total > limit {
		i := slices.IndexFunc(m.early, func(e Arrived) bool { return slices.Contains(kinds, e.Body.Kind) && bySender[e.From] == most })
		m.early = slices.Delete(m.early, i, i+1)
	}
}

func (e *Arrived) changes(conversation, id string) bool {
	return e.Conversation == conversation && e.Body.ReplyTo == id
}

// applyEarly applies the changes that have waited for a message. The device may not have known then
// that the conversation is encrypted, so it checks that the server cannot have written them.
func (m *Model) applyEarly(target Arrived) (out []Effect) {
	for _, e := range m.takeEarly(func(e *Arrived) bool { return e.changes(target.Conversation, target.ID) }) {
		if e.Body.Protection == Encrypted || target.Body.Protection == "" {
			out = append(out, m.arrived(e)...)
		}
	}
	return out
}

// expireEarly drops the changes whose targets can no longer come, or would have disappeared.
// A deletion has no text, and its target may be older than the timer, so no timer ends a deletion.
func (m *Model) expireEarly(now time.Time) []Effect {
	return m.dropEarly(func(e *Arrived) bool {
		life := earlyChangeLife
		if e.Body.Kind != KindDeletion {
			life = cmp.Or(m.conversations[e.Conversation].TimerAt(e.Time), life)
		}
		return now.Sub(time.UnixMilli(int64(e.Time>>16))) >= min(life, earlyChangeLife)
	})
}

// dropEarly rewrites the history if it drops an edit, because that has a message's text.
func (m *Model) dropEarly(match func(*Arrived) bool) []Effect {
	if !slices.ContainsFunc(m.takeEarly(match), func(e Arrived) bool { return e.Body.Kind == KindEdit }) {
		return nil
	}
	return append(m.saveDraft(m.Open), Purge{})
}

// takeEarly runs for each message, so it copies nothing unless a change matches.
func (m *Model) takeEarly(match func(*Arrived) bool) (taken []Arrived) {
	for i := range m.early {
		if match(&m.early[i]) {
			taken = append(taken, m.early[i])
		}
	}
	if len(taken) > 0 {
		m.early = slices.DeleteFunc(m.early, func(e Arrived) bool { return match(&e) })
	}
	return taken
}
