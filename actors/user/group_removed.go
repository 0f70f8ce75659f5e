package user

import (
	"cmp"
	"math"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A group's message that is removed before any device has it counts as undelivered. But a member keeps one
// bounded list of such orders for all senders, and merges runs at the limit. Many removals would so make
// the messages between them undelivered too. Beyond limits.RemovedRanges they are therefore only dismissed.

// loseRemoved notes orders that were removed before any device had them.
func (c *conv) loseRemoved(orders ...*storepb.Range) {
	if all := ranges.Join(c.undelivered, orders); len(all) <= max(limits.RemovedRanges, len(c.undelivered)) {
		c.undelivered = all
		return
	}
	all := ranges.Join(c.dismissed, ranges.Within(orders, c.read+1, math.MaxUint64))
	c.dismissed = all[:min(len(all), limits.DismissedRanges)]
}

// noteMissed takes the orders that a branch no longer had for the user.
func (g *groupInbox) noteMissed(c *conv, branch actor.Rows, missed []*storepb.Range) {
	if len(missed) > 0 && len(c.undelivered)+len(missed) > limits.RemovedRanges {
		removed, expired, err := group.SplitMissed(branch, missed)
		g.u.rows.Err = cmp.Or(g.u.rows.Err, actor.Blame(branch, err))
		c.loseRemoved(removed...)
		missed = expired
	}
	c.undelivered = ranges.Union(c.undelivered, missed)
}

// takeDeletion takes what an entry deletes, if anything, out of the unread count and the mailbox.
func (g *groupInbox) takeDeletion(c *conv, e *storepb.Entry) {
	if order := group.DeletesCounted(e, g.u.id); order > c.read {
		uncounted := yieldUncounted(c.uncounted, c.dismissed, c.undelivered, order)
		if g.u.convs.dismiss(c, order, 0) {
			c.uncounted = uncounted
		}
	}
	removalsOf(g.u).dropRefs(c, e.GetMessage().GetErases())
}
