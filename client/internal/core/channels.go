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
}

func (s *subscription) record() Record {
	return Record{Key: keyChannel + s.group, Value: strconv.AppendUint(nil, s.taken, 10)}
}

// subscribe always asks the server again. The user may have been removed and added since,
// and the end of the old subscription may be on its way.
func (m *Machine) subscribe(in Subscribe) {
	s := m.channels.by[in.Group]
	if s == nil {
		s = &subscription{group: in.Group}
		m.channels.by[in.Group] = s
	}
	s.received, s.taken, s.ref, s.live = max(s.received, in.After), max(s.taken, in.After), 0, false
	m.write(false, s.record())
	m.askChannels()
	m.do(Done{})
}

func (m *Machine) unsubscribe(group string) {
	if s := m.channels.by[group]; s != nil {
		m.forgetChannel(s)
		m.sendUnsubscribe(s)
		m.inbox.items = slices.DeleteFunc(m.inbox.items, func(it item) bool {
			if it.channel == s {
				m.channels.release(it)
			}
			return it.channel == s
		})
		m.resumeChannels()
	}
	m.do(Done{})
}

func (m *Machine) forgetChannel(s *subscription) {
	delete(m.channels.by, s.group)
	m.write(false, Record{Key: keyChannel + s.group})
}

// sendUnsubscribe uses no ref, so the server does not answer.
func (m *Machine) sendUnsubscribe(s *subscription) {
	if m.state == online && s.ref != 0 {
		m.do(SendFrame{Conn: m.conn, Frame: &clientpb.ClientFrame{Body: &clientpb.ClientFrame_Unsubscribe{Unsubscribe: &clientpb.Unsubscribe{Group: s.group}}}})
	}
	s.ref, s.live = 0, false
}

// resubscribe subscribes a new connection to every channel.
func (m *Machine) resubscribe() {
	for _, s := range m.channels.by {
		s.ref, s.live = 0, false
	}
	m.askChannels()
}

// askChannels sends the subscribe frames that are owed.
func (m *Machine) askChannels() {
	c := &m.channels
	if c.askAt = (time.Time{}); m.state != online || c.paused {
		return
	}
	for _, group := range slices.Sorted(maps.Keys(c.by)) {
		if s := c.by[group]; s.ref == 0 {
			s.ref = m.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Subscribe{Subscribe: &clientpb.Subscribe{Group: group, After: s.received}}}, refSubscribe)
		}
	}
}

func (m *Machine) subscribed(ref uint32, f *clientpb.Subscribed) {
	if s := m.channels.by[f.GetGroup()]; s != nil && (s.live || ref != 0 && ref == s.ref) {
		s.live, s.received = true, max(s.received, f.GetAfter())
	}
}

func (m *Machine) unsubscribed(f *clientpb.Unsubscribed) {
	if s := m.channels.by[f.GetGroup()]; s != nil && s.live {
		m.endChannel(s, &Ended{Group: s.group, Reason: f.GetReason()})
	}
}

func (m *Machine) subscribeRefused(ref uint32, e *clientpb.Error) {
	for _, s := range m.channels.by {
		switch {
		case s.ref != ref:
		case e.GetRetryable():
			s.ref, s.live = 0, false
			m.channels.askAt = m.now.Add(max(time.Duration(e.GetRetryAfterMs())*time.Millisecond, m.cfg.Backoff))
		default:
			m.endChannel(s, &Ended{Group: s.group, Refusal: e})
		}
	}
}

func (m *Machine) endChannel(s *subscription, e *Ended) {
	m.forgetChannel(s)
	m.inbox.items = append(m.inbox.items, item{event: e})
}

// channelEntry queues a post or an event of a channel's log.
func (m *Machine) channelEntry(group string, order uint64, e proto.Message) {
	c := &m.channels
	switch s := c.by[group]; {
	case s == nil || !s.live || order <= s.received:
	case c.pending >= InboxHigh || c.bytes >= inboxBytes:
		m.sendUnsubscribe(s)
		c.paused = true
	default:
		it := item{event: e, size: proto.Size(e), channel: s, order: order}
		m.inbox.items, s.received = append(m.inbox.items, it), order
		c.pending++
		c.bytes += it.size
	}
}

// channelTaken stores the position after an entry that the application has taken.
func (m *Machine) channelTaken(it item) {
	if s := it.channel; m.channels.by[s.group] == s && it.order > s.taken {
		s.taken = it.order
		m.write(false, s.record())
	}
	m.channels.release(it)
	m.resumeChannels()
}

func (c *channels) release(it item) {
	c.pending--
	c.bytes -= it.size
}

// resumeChannels subscribes again to the paused channels once half of the quota is free.
func (m *Machine) resumeChannels() {
	if c := &m.channels; c.paused && c.pending <= InboxHigh/2 && c.bytes <= inboxBytes/2 {
		c.paused = false
		m.askChannels()
	}
}
