package core

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Subscribe follows a channel after an order, or after the stored one if that is later.
type Subscribe struct {
	Group string
	After uint64
}

// Unsubscribe stops following a channel, and forgets the position in it.
type Unsubscribe struct{ Group string }

func (Subscribe) input()   {}
func (Unsubscribe) input() {}

// Ended is the event of a subscription that the server has ended, with a Reason, or refused.
type Ended struct {
	Group, Reason string
	Refusal       *clientpb.Error
}

// channels are the subscriptions. Their entries share the inbox with the mailbox's, but have
// a quota of their own: a channel that exceeds it is paused, and nothing else waits.
type channels struct {
	env   *env
	conn  *connection
	inbox *inbox

	by      map[string]*subscription
	pending int // entries that are not taken yet
	bytes   int
	paused  bool      // a subscription waits for the application to catch up
	askAt   time.Time // when to send the subscribe frames that are owed
}

type subscription struct {
	group    string
	received uint64 // the last order in the inbox, or skipped
	taken    uint64 // the stored position
	ref      uint32 // of this connection's subscribe frame; 0 if one is owed
	live     bool   // that frame is answered; earlier entries belong to an earlier frame
	last     uint64 // the channel's newest order in that answer
	backlog  uint64 // the last entry up to there that has arrived
}

func (s *subscription) record() Record {
	return Record{Key: keyChannel + s.group, Value: strconv.AppendUint(nil, s.taken, 10)}
}

// subscribe always asks the server again. The user may have been removed and added since,
// and the end of the old subscription may be on its way.
func (c *channels) subscribe(in Subscribe) {
	s := c.by[in.Group]
	if s == nil {
		s = &subscription{group: in.Group}
		c.by[in.Group] = s
	}
	s.received, s.taken, s.ref, s.live = max(s.received, in.After), max(s.taken, in.After), 0, false
	c.env.write(false, s.record())
	c.ask()
	c.env.do(Done{})
}

func (c *channels) unsubscribe(group string) {
	if s := c.by[group]; s != nil {
		c.forget(s)
		c.sendUnsubscribe(s)
		c.inbox.items = slices.DeleteFunc(c.inbox.items, func(it item) bool {
			if it.channel == s {
				c.release(it)
			}
			return it.channel == s
		})
		c.resume()
	}
	c.env.do(Done{})
}

func (c *channels) forget(s *subscription) {
	delete(c.by, s.group)
	c.env.write(false, Record{Key: keyChannel + s.group})
}

// sendUnsubscribe uses no ref, so the server does not answer.
func (c *channels) sendUnsubscribe(s *subscription) {
	if c.conn.state == online && s.ref != 0 {
		c.env.do(SendFrame{Conn: c.conn.id, Frame: &clientpb.ClientFrame{Body: &clientpb.ClientFrame_Unsubscribe{Unsubscribe: &clientpb.Unsubscribe{Group: s.group}}}})
	}
	s.ref, s.live = 0, false
}

// resubscribe subscribes a new connection to every channel.
func (c *channels) resubscribe() {
	for _, s := range c.by {
		s.ref, s.live = 0, false
	}
	c.ask()
}

// ask sends the subscribe frames that are owed.
func (c *channels) ask() {
	if c.askAt = (time.Time{}); c.conn.state != online || c.paused {
		return
	}
	for _, group := range slices.Sorted(maps.Keys(c.by)) {
		if s := c.by[group]; s.ref == 0 {
			s.ref = c.conn.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Subscribe{Subscribe: &clientpb.Subscribe{Group: group, After: s.received}}}, refSubscribe)
		}
	}
}

func (c *channels) subscribed(ref uint32, f *clientpb.Subscribed) {
	if s := c.by[f.GetGroup()]; s != nil && (s.live || ref != 0 && ref == s.ref) {
		if !s.live {
			s.last = f.GetLast()
		}
		s.live, s.received = true, max(s.received, f.GetAfter())
	}
}

// ChannelsDrained reports whether the application has taken what each channel had when it was subscribed to.
func (m *Machine) ChannelsDrained() bool {
	for _, s := range m.channels.by {
		if !s.live || s.received < s.last || s.taken < s.backlog {
			return false
		}
	}
	return true
}

func (c *channels) unsubscribed(f *clientpb.Unsubscribed) {
	if s := c.by[f.GetGroup()]; s != nil && s.live {
		c.end(s, &Ended{Group: s.group, Reason: f.GetReason()})
	}
}

func (c *channels) refused(ref uint32, e *clientpb.Error) {
	for _, s := range c.by {
		switch {
		case s.ref != ref:
		case e.GetRetryable():
			s.ref, s.live = 0, false
			c.askAt = c.env.now.Add(max(time.Duration(e.GetRetryAfterMs())*time.Millisecond, c.env.cfg.Backoff))
		default:
			c.end(s, &Ended{Group: s.group, Refusal: e})
		}
	}
}

func (c *channels) end(s *subscription, e *Ended) {
	c.forget(s)
	c.inbox.items = append(c.inbox.items, item{event: e})
}

// entry queues a post or an event of a channel's log.
func (c *channels) entry(group string, order uint64, e proto.Message) {
	switch s := c.by[group]; {
	case s == nil || !s.live || order <= s.received:
	case c.pending >= InboxHigh || c.bytes >= inboxBytes:
		c.sendUnsubscribe(s)
		c.paused = true
	default:
		it := item{event: e, size: proto.Size(e), channel: s, order: order}
		c.inbox.items, s.received = append(c.inbox.items, it), order
		if order <= s.last {
			s.backlog = order
		}
		c.pending++
		c.bytes += it.size
	}
}

// taken stores the position after an entry that the application has taken.
func (c *channels) taken(it item) {
	if s := it.channel; c.by[s.group] == s && it.order > s.taken {
		s.taken = it.order
		c.env.write(false, s.record())
	}
	c.release(it)
	c.resume()
}

func (c *channels) release(it item) {
	c.pending--
	c.bytes -= it.size
}

// resume subscribes again to the paused channels once half of the quota is free.
func (c *channels) resume() {
	if c.paused && c.pending <= InboxHigh/2 && c.bytes <= inboxBytes/2 {
		c.paused = false
		c.ask()
	}
}
