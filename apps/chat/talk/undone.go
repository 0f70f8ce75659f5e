package talk

import "slices"

// noteOrder takes the order and time of a live message, before any other rule uses them. A server that has
// returned to a snapshot gives orders again. What the conversation knows of those orders is then about
// messages that the server has undone.
func (m *Model) noteOrder(peer, from string, r rank) {
	if r.order == 0 {
		return
	}
	c, hasOneCounter := m.at(peer), IsGroup(peer) || peer == m.Me
	own, theirs := hasOneCounter || from == m.Me, hasOneCounter || from != m.Me
	newest := &c.newestRank[0]
	if !own {
		newest = &c.newestRank[1]
	}
	if r.time <= newest.time {
		return
	}
	givenAgain, last := r.order <= newest.order, r.order-1
	*newest = r
	if !givenAgain {
		return
	}

	if own {
		c.delivered, c.seen = min(c.delivered, last), min(c.seen, last)
		c.undelivered = slices.DeleteFunc(c.undelivered, func(u Range) bool { return u.First > last })
		for i := range c.undelivered {
			c.undelivered[i].Last = min(c.undelivered[i].Last, last)
		}
	}
	if theirs {
		c.read, c.readElsewhere, c.listed.Order = min(c.read, last), min(c.readElsewhere, last), min(c.listed.Order, last)
	}
	c.markUndone(func(user string, other rank) bool {
		return (hasOneCounter || user == from) && other.order > last && other.time < r.time
	})
}

// markUndone takes lines out of the read marks, and ranks edits and reactions by their time.
func (c *Conversation) markUndone(isUndone func(user string, r rank) bool) {
	for _, l := range c.Lines {
		l.undone = l.undone || isUndone(l.From, rank{l.Order, l.Time})
		if isUndone(l.From, rank{l.editOrder, l.Edited}) {
			l.editOrder = 0
		}
		for i, reaction := range l.Reactions {
			if isUndone(reaction.User, reaction.rank) {
				l.Reactions[i].rank.order = 0
			}
		}
	}
}
