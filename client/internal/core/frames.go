package core

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// frames handles the frames of one WebSocket message.
func (m *Machine) frames(list []*clientpb.ServerFrame) {
	m.conn.markAlive()
	conn := m.conn.id
	for _, f := range list {
		if m.conn.id != conn || m.conn.state == stopped {
			return // a frame before it ended the connection
		}
		m.frame(f)
	}
	m.inbox.pauseIfFull()
}

func (m *Machine) frame(f *clientpb.ServerFrame) {
	switch b := f.GetBody().(type) {
	case *clientpb.ServerFrame_Welcome:
		m.conn.welcome(b.Welcome)
	case *clientpb.ServerFrame_Sent:
		m.inbox.marks.noteOwn(&m.env, m.inbox.received, b.Sent.GetConversation(), b.Sent.GetOrder(), b.Sent.GetTime())
		m.outbox.sent(b.Sent)
	case *clientpb.ServerFrame_Deliver:
		d := b.Deliver
		if d.GetFrom().GetUser() == m.conn.auth.device.User {
			m.inbox.marks.noteOwn(&m.env, d.GetSeq(), d.GetConversation(), d.GetOrder(), d.GetTime())
		}
		m.reads.dropIfUndone(d.GetConversation(), sourceOf(d), d.GetOrder(), d.GetTime())
		m.inbox.entry(d.GetSeq(), len(d.GetPayload()), idKey(d), d)
	case *clientpb.ServerFrame_Receipt:
		m.inbox.entry(b.Receipt.GetSeq(), 0, "", b.Receipt)
	case *clientpb.ServerFrame_GroupEvent:
		if e := b.GroupEvent; e.GetSeq() == 0 {
			m.channels.entry(e.GetGroup(), e.GetOrder(), e)
		} else {
			group := &clientpb.Conversation{Peer: &clientpb.Conversation_Group{Group: e.GetGroup()}}
			m.reads.dropIfUndone(group, e.GetGroup(), e.GetOrder(), e.GetTime())
			m.inbox.entry(e.GetSeq(), proto.Size(e), eventKey(e), e)
		}
	case *clientpb.ServerFrame_Post:
		m.channels.entry(b.Post.GetGroup(), b.Post.GetOrder(), b.Post)
	case *clientpb.ServerFrame_Subscribed:
		m.channels.subscribed(f.GetRef(), b.Subscribed)
	case *clientpb.ServerFrame_Unsubscribed:
		m.channels.unsubscribed(b.Unsubscribed)
	case *clientpb.ServerFrame_DeviceEvent:
		m.inbox.entry(b.DeviceEvent.GetSeq(), 0, "", b.DeviceEvent)
	case *clientpb.ServerFrame_Presence:
		m.inbox.ephemeralEvent(b.Presence)
	case *clientpb.ServerFrame_Typing:
		if !m.inbox.isLate(b.Typing) {
			m.inbox.ephemeralEvent(b.Typing)
		}
	case *clientpb.ServerFrame_Signal:
		m.inbox.ephemeralEvent(b.Signal)
	case *clientpb.ServerFrame_Drained:
		m.drained(b.Drained)
	case *clientpb.ServerFrame_Error:
		m.refused(f.GetRef(), b.Error)
	case *clientpb.ServerFrame_GoAway:
		m.conn.goAway(b.GoAway)
	case *clientpb.ServerFrame_Pong:
		m.reads.pong(f.GetRef())
	default: // ignore unknown frames from a newer server
	}
}

func (m *Machine) drained(d *clientpb.Drained) {
	m.conn.session.drained = true
	switch {
	case m.inbox.lagging: // the next connection brings another, with the same count
	case d.GetSkipped() > 0:
		m.inbox.items = append(m.inbox.items, item{event: d})
	default:
		m.inbox.ephemeralEvent(d)
	}
	m.reads.keep()
}

// refused dispatches an error frame by the request that it answers.
func (m *Machine) refused(ref uint32, e *clientpb.Error) {
	switch kind := ref % refKinds; {
	case e.GetId() != "":
		m.outbox.sendRefused(e)
	case kind == refHello:
		m.conn.helloRefused(e)
	case kind == refRead:
		m.reads.refused(ref, e)
	case kind == refSubscribe:
		m.channels.refused(ref, e)
	case kind == refWatch && e.GetRetryable():
		m.conn.session.watchAt = m.env.now.Add(max(time.Duration(e.GetRetryAfterMs())*time.Millisecond, m.env.cfg.Backoff))
	default:
		name := refNames[kind]
		if name == "" {
			name = "frame"
		}
		m.env.do(Log{Text: "refused: " + name, Err: fmt.Errorf("%s %s: %s", e.GetCode(), e.GetReason(), e.GetMessage())})
		m.inbox.ephemeralEvent(&Refused{What: name, Refusal: e})
	}
}
