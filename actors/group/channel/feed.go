package channel

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// feeds has what the channel knows of its gateways.
type feeds struct {
	followers []uint64  // the connections of gateways that have every entry and removal, and wait for the next
	removed   []removal // the latest, oldest first
}

// removal says that a user stopped being a member right after an order.
type removal struct {
	user  string
	order uint64
}

// removals is the number of members that have ever left.
func (c *Channel) removals() uint64 { return c.subscribers.counters.GetRemovals() }

// Follow answers a gateway with what it lacks, or keeps its request until there is something.
// c may be nil.
func (c *Channel) Follow(o *core.Output, m *nodepb.FollowChannel) {
	c.Unfollow(m.GetConn())
	update := &nodepb.ChannelUpdate{Group: o.ID, After: m.GetAfter(), Removals: m.GetRemovals()}
	unseen, ok := c.removalsAfter(m)
	if !ok {
		update.Recheck = true
		o.Effect(actor.ToConn{Conn: m.GetConn(), Msg: update})
		return
	}
	if len(unseen) == 0 && m.GetAfter() == c.log.Last {
		c.feeds.followers = append(c.feeds.followers, m.GetConn())
		return
	}

	// The update ends at the next removal, so that the removed user gets nothing later.
	upTo := c.log.Last
	if len(unseen) > 0 {
		upTo = max(m.GetAfter(), unseen[0].order)
	}
	for ; len(unseen) > 0 && unseen[0].order <= upTo; unseen = unseen[1:] {
		update.Removed = append(update.Removed, unseen[0].user)
	}
	o.Effect(actor.ReadRows{Conn: m.GetConn(), Query: updateQuery{span: c.span(o, m.GetAfter(), upTo), update: update}})
}

// removalsAfter returns the removals that a gateway lacks. It returns false if the channel cannot
// continue from the gateway's position.
func (c *Channel) removalsAfter(m *nodepb.FollowChannel) (unseen []removal, ok bool) {
	if c == nil || c.row.GetDeleted() || m.GetAfter() > c.log.Last {
		return nil, false
	}
	// If the gateway has counted more than the channel, the difference wraps around.
	lacks, remembered := c.removals()-m.GetRemovals(), uint64(len(c.feeds.removed))
	if lacks > remembered {
		return nil, false
	}
	return c.feeds.removed[remembered-lacks:], true
}

// Unfollow drops a gateway's request. c may be nil.
func (c *Channel) Unfollow(conn uint64) {
	if c != nil {
		c.feeds.followers = slices.DeleteFunc(c.feeds.followers, func(other uint64) bool { return other == conn })
	}
}

// Followers returns the gateways that wait, so that they outlast hibernation. c may be nil.
func (c *Channel) Followers() (list []actor.Attachment) {
	if c == nil {
		return nil
	}
	for _, conn := range c.feeds.followers {
		list = append(list, actor.Attachment{Conn: conn})
	}
	return list
}

// Publish gives the entry that was just appended to the followers.
func (c *Channel) Publish(o *core.Output, e *storepb.Entry) {
	c.feeds.answer(o, &nodepb.ChannelUpdate{
		After: e.GetSeq() - 1, Removals: c.removals(), Entries: []*storepb.Entry{e}, UpTo: e.GetSeq(),
	})
}

// SkipOrders passes the orders that subscribers may have read before a return to a snapshot.
func (c *Channel) SkipOrders(o *core.Output) {
	if last, floor := c.log.Last, c.startFloor(o); last < floor {
		c.log.SkipTo(o, floor)
		c.feeds.answer(o, &nodepb.ChannelUpdate{After: last, Removals: c.removals(), UpTo: floor})
	}
}

// startFloor is 0, or high enough for grouplog.ReadGaps to look for the gap.
func (c *Channel) startFloor(o *core.Output) uint64 {
	return o.Ctx.StartFloor(actor.FirstEra.Floor(), c.log.Last, c.row.GetCreated())
}

// AnnounceLeaver gives the followers the removal that Unsubscribe has just counted.
func (c *Channel) AnnounceLeaver(o *core.Output, user string) {
	f, last := &c.feeds, c.log.Last
	f.removed = core.AppendLatest(f.removed, removal{user, last}, limits.ChannelRemovals)
	f.answer(o, &nodepb.ChannelUpdate{After: last, Removals: c.removals() - 1, UpTo: last, Removed: []string{user}})
}

// DismissFollowers has the followers' sessions check their membership again. Gateways take only an
// update at their own position, so no entry that they lack may have been appended.
func (c *Channel) DismissFollowers(o *core.Output) {
	c.feeds.answer(o, &nodepb.ChannelUpdate{After: c.log.Last, Removals: c.removals(), Recheck: true})
}

func (f *feeds) answer(o *core.Output, update *nodepb.ChannelUpdate) {
	update.Group = o.ID
	for _, conn := range f.followers {
		o.Effect(actor.ToConn{Conn: conn, Msg: update})
	}
	f.followers = f.followers[:0]
}
