package vault

import (
	"cmp"
	"slices"
	"sort"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// rules decides which lines leave the vault, as docs/reference/content.md tells an app to. The lines that
// make the rules stay in the vault, so that a device that was offline cannot bring a message back.
type rules struct {
	now       int64
	deletions map[identity][]*line // by the message that they may delete
	forgotten map[target]bool
	cleared   map[e2ee.Conversation]*line
	timers    map[e2ee.Conversation][]*line // oldest first
	replaced  map[moment]bool               // the timers that no longer count

	// These are the messages that apply has removed or emptied. Their amendments follow them.
	removed map[identity]bool
	touched map[target]bool
}

type moment struct {
	chat e2ee.Conversation
	time number
}

// anyAuthor stands for the user in the target of an admin's deletion. It is no user id.
const anyAuthor = "*"

func newRules(all []*line, now int64) *rules {
	r := &rules{
		now: now, deletions: map[identity][]*line{}, forgotten: map[target]bool{}, cleared: map[e2ee.Conversation]*line{},
		timers: map[e2ee.Conversation][]*line{}, replaced: map[moment]bool{}, removed: map[identity]bool{}, touched: map[target]bool{},
	}
	for _, l := range all {
		switch chat := l.Conversation; {
		case !l.isRule():
		case l.role == deletion:
			id := identity{l.target(), l.From.User}
			if l.RemovedBy != "" && l.Protection == e2ee.Encrypted {
				id.user = anyAuthor
			}
			r.deletions[id] = append(r.deletions[id], l)
		case l.role == timer:
			r.timers[chat] = append(r.timers[chat], l)
		case l.role == forgetTimer:
			r.replaced[moment{chat, l.Time}] = true
		case l.role == forgetMessage:
			r.forgotten[l.target()] = true
		case (l.role == forgetChat || l.role == forgetOldest) && l.Time > r.clearedUpTo(chat):
			r.cleared[chat] = l
		}
	}
	for chat, timers := range r.timers {
		slices.SortFunc(timers, func(a, b *line) int { return cmp.Compare(a.Time, b.Time) })
		r.timers[chat] = slices.DeleteFunc(timers, r.isReplaced)
	}
	return r
}

func (r *rules) isReplaced(timer *line) bool {
	return r.replaced[moment{timer.Conversation, timer.Time}]
}

func (r *rules) clearedUpTo(chat e2ee.Conversation) number {
	if l := r.cleared[chat]; l != nil {
		return l.Time
	}
	return 0
}

func (r *rules) isCleared(l *line) bool {
	return r.cleared[l.Conversation] != nil && l.Time <= r.clearedUpTo(l.Conversation)
}

// timerBefore returns the timer that applies to a message of this time, or nil.
func (r *rules) timerBefore(chat e2ee.Conversation, t number) *line {
	return lastBefore(r.timers[chat], t)
}

func lastBefore(timers []*line, t number) *line {
	if i := sort.Search(len(timers), func(i int) bool { return timers[i].Time >= t }); i > 0 {
		return timers[i-1]
	}
	return nil
}

// expires returns when the first of these lines disappears, or 0.
func (r *rules) expires(lines ...*line) (first int64) {
	for _, l := range lines {
		var seconds int64
		if l.Protection == e2ee.Encrypted {
			seconds = int64(l.Lifetime.Seconds)
		}
		if t := r.timerBefore(l.Conversation, l.Time); t != nil {
			seconds = earliest(seconds, t.seconds)
		}
		if seconds > 0 && l.role == ordinary {
			first = earliest(first, int64(l.Time>>16)+1000*seconds)
		}
	}
	return first
}

// earliest treats 0 as never.
func earliest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// isDeleted reports whether l's sender or an admin has deleted the message t. Plaintext cannot delete what was encrypted.
func (r *rules) isDeleted(t target, l *line) bool {
	return len(r.deletions[identity{t, anyAuthor}]) > 0 ||
		slices.ContainsFunc(r.deletions[identity{t, l.From.User}], func(d *line) bool { return l.plain() || !d.plain() })
}

// apply returns the lines that stay. An amendment leaves only if apply has seen its target, in this
// call or an earlier one.
func (r *rules) apply(all []*line) []*line {
	kept := make([]*line, 0, len(all))
	for _, l := range all {
		if l.role == ordinary {
			l = r.applyToMessage(l)
		}
		if l != nil {
			kept = append(kept, l)
		}
	}
	return dropOldMarks(slices.DeleteFunc(kept, r.leaves))
}

func (r *rules) applyToMessage(l *line) *line {
	id, expires := l.identity(), r.expires(l)
	switch {
	case r.forgotten[id.target] || r.isCleared(l) || expires != 0 && expires <= r.now:
		r.removed[id], r.touched[id.target] = true, true
		return nil
	case l.hasPayload && r.isDeleted(id.target, l):
		r.touched[id.target] = true
		return l.emptied()
	}
	return l
}

// leaves decides about a line that is not an ordinary message.
func (r *rules) leaves(l *line) bool {
	switch chat := l.Conversation; {
	case l.role == ordinary || l.role == appMark:
		return false
	case l.role == forgetTimer: // a clearing does not keep the replaced timer out
		return false
	case l.role == timer:
		return r.isReplaced(l) || r.isCleared(l) && !r.stillApplies(l)
	case !l.amends():
		return l.Time < r.clearedUpTo(chat)
	}
	t := l.target()
	return r.isCleared(l) || r.forgotten[t] || r.removed[identity{t, l.From.User}] ||
		l.role == reaction && r.touched[t] || l.role == edit && r.isDeleted(t, l)
}

// stillApplies reports whether a timer counts for the messages after a clearing, which does not turn the timer off.
func (r *rules) stillApplies(timer *line) bool {
	last := r.timerBefore(timer.Conversation, r.clearedUpTo(timer.Conversation)+1)
	return timer.isRule() && (last == nil || timer.Time >= last.Time)
}
