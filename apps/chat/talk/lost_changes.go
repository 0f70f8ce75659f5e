package talk

import "slices"

// LostChange is one of the user's edits, deletions or reactions that a recipient does not have. It is also
// the effect, when that becomes known.
type LostChange struct {
	Conversation *Conversation
	Line         *Line // its target
	Change       Arrived
	// Users cannot read it. Without any, it was not delivered.
	Users []string
}

func (LostChange) effect() {}

func (lost LostChange) isEdit() bool { return lost.Change.Body.Kind == KindEdit }

// noteOwn remembers a change that the user has made, in place of the last of its kind. It reports whether
// the change is new.
func (l *Line) noteOwn(e Arrived, me string) bool {
	i := slices.IndexFunc(l.own, func(own Arrived) bool { return own.Body.Kind == e.Body.Kind })
	switch {
	case e.From != me:
		return false
	case i < 0:
		l.own = append(l.own, e)
	case e.rank().above(l.own[i].rank()):
		l.own[i] = e
	default:
		return false
	}
	return true
}

// LostChanges returns the user's changes of a line that someone lacks who has the line itself.
func (c *Conversation) LostChanges(l *Line, me string) (lost []LostChange) {
	for _, e := range l.own {
		users := slices.DeleteFunc(slices.Clone(c.unreadable[e.ID]), func(user string) bool { return slices.Contains(c.CannotRead(l), user) })
		lacksLine := l.From == me && c.isUndelivered(l.Order)
		if len(users) > 0 || c.isUndelivered(e.Order) && !lacksLine {
			lost = append(lost, LostChange{c, l, e, users})
		}
	}
	return lost
}

func (c *Conversation) isUndelivered(order uint64) bool {
	return slices.ContainsFunc(c.undelivered, func(r Range) bool { return r.First <= order && order <= r.Last })
}

func (c *Conversation) lostChanges(me string) (lost []LostChange) {
	for _, l := range c.Lines {
		lost = append(lost, c.LostChanges(l, me)...)
	}
	return lost
}

// newlyLost returns the lost changes that are not among an earlier result of lostChanges, or that more users lack.
func (c *Conversation) newlyLost(before []LostChange, me string) (out []Effect) {
	for _, lost := range c.lostChanges(me) {
		known := func(old LostChange) bool { return old.Change.ID == lost.Change.ID && len(old.Users) >= len(lost.Users) }
		if !slices.ContainsFunc(before, known) {
			out = append(out, lost)
		}
	}
	return out
}

// isOwnChange reports whether an id is that of one of the user's latest changes.
func (c *Conversation) isOwnChange(id string) bool {
	return slices.ContainsFunc(c.Lines, func(l *Line) bool {
		return slices.ContainsFunc(l.own, func(e Arrived) bool { return e.ID == id })
	})
}
