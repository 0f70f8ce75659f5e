package channel

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// erasure removes the members of a deleted channel, a bounded number at each tick.
type erasure struct {
	at    uint64
	after string                    // the last member removed
	next  []*storepb.GroupMemberRow // read by Prepare, for the next Tick
}

// BeginErasing takes the row that replaces a deleted channel's. Later ticks remove the members.
func (c *Channel) BeginErasing(deleted *storepb.GroupRow) { c.row = deleted }

// Erasing reports whether the channel is deleted and still has members. c may be nil.
func (c *Channel) Erasing() bool { return c != nil && c.row.GetDeleted() && c.Size() > 0 }

// prepareErase reads the next members to remove, once the store has all earlier changes.
func (c *Channel) prepareErase(rows actor.Rows) error {
	x := &c.erasure
	x.next = nil
	if err := c.subscribers.forgetStored(rows); err != nil || len(c.subscribers.written) > 0 {
		return err
	}

	return scanMembers(rows, x.after, func(m *storepb.GroupMemberRow) error {
		x.next = append(x.next, m)
		if len(x.next) == limits.ChannelErase {
			return actor.SkipRest
		}
		return nil
	})
}

// eraseNext removes the members that prepareErase has read, and tells each of them.
func (c *Channel) eraseNext(o *core.Output) {
	x, members := &c.erasure, c.erasure.next
	x.next = nil
	if o.Ctx.OutboxFull {
		x.at = o.Ctx.Now + core.Millis(limits.OutboxRetry)
		return
	}
	x.at = o.Ctx.Now + core.Millis(limits.ChannelErasePause)
	if len(members) == 0 {
		return
	}

	repeated := 0 // removals of posts, which use the outbox too
	for _, m := range members {
		if repeated >= limits.ChannelErase {
			break
		}
		if c.row.GetRemains() != nil { // a backend may still remove a post
			c.addFormer(o, m)
		}

		x.after = m.GetMember().GetUser()
		c.subscribers.counters.Members--
		c.subscribers.write(o, x.after, nil)
		repeated += c.repeatRemovals(o, m)
		c.Notify(o, "", storepb.GroupEvent_DELETED, m.GetMember())
	}
	c.subscribers.saveCounters(o)
}
