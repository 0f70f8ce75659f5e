package core

import (
	"slices"
	"strings"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

const (
	draftsPerSecond = 10
	draftsWaiting   = 256 // messages with a draft that waits; past it, the oldest draft is dropped
)

// drafts paces the drafts of all messages, which take turns. Only a message's latest draft waits,
// and it ends with the session.
type drafts struct {
	env  *env
	conn *connection

	at       time.Time         // when the next may leave
	finished [seenSlots]string // the ids of the messages that were queued last
	slot     int
}

func (t Typing) frame() *clientpb.ClientFrame {
	return &clientpb.ClientFrame{Body: &clientpb.ClientFrame_Typing{Typing: &clientpb.Typing{Conversation: t.Conversation, On: t.On, Id: t.ID, Draft: t.Draft, KnownDevice: t.KnownDevice}}}
}

func (d *drafts) typing(in Typing) {
	s := &d.conn.session
	if !d.conn.checksDevice {
		in.KnownDevice = 0
	}
	if !in.On {
		s.drafts = slices.DeleteFunc(s.drafts, func(t Typing) bool { return laneKey(t.Conversation) == laneKey(in.Conversation) })
	}
	if in.ID == "" || d.conn.state != online {
		d.conn.ephemeral(in.frame(), refTyping)
		return
	}
	if i := slices.IndexFunc(s.drafts, func(t Typing) bool { return t.ID == in.ID }); i >= 0 {
		s.drafts[i] = in
	} else if !slices.Contains(d.finished[:], in.ID) {
		s.drafts = append(s.drafts[max(0, len(s.drafts)-draftsWaiting+1):], in)
	}
	d.send()
	d.env.do(Done{})
}

// finish ends the drafts of a message.
func (d *drafts) finish(id string) {
	d.finished[d.slot], d.slot = id, (d.slot+1)%len(d.finished)
	d.conn.session.drafts = slices.DeleteFunc(d.conn.session.drafts, func(t Typing) bool { return t.ID == id })
}

func (d *drafts) next() time.Time {
	if len(d.conn.session.drafts) == 0 {
		return time.Time{}
	}
	return d.at
}

func (d *drafts) send() {
	s := &d.conn.session
	if len(s.drafts) == 0 || d.conn.state != online || d.env.now.Before(d.at) {
		return
	}
	t := s.drafts[0]
	s.drafts = slices.Delete(s.drafts, 0, 1)
	if t.Draft == "" {
		t.ID = ""
	}
	rate := float64(draftsPerSecond)
	limit := d.conn.limits.GetSignals() // a draft counts as a signal
	if t.ID == "" {
		limit = d.conn.limits.GetTyping()
	}
	if limit.GetPerSecond() > 0 {
		rate = min(rate, limit.GetPerSecond())
	}
	d.at = d.env.now.Add(time.Duration(float64(time.Second) / rate))
	d.conn.sendFrame(t.frame(), refTyping)
}

// isLate reports whether a draft's message has arrived already.
func (in *inbox) isLate(t *clientpb.TypingNotice) bool {
	return t.GetId() != "" && in.ids[idKey(&clientpb.Deliver{Id: strings.ToLower(t.GetId()), From: t.GetFrom(), Conversation: t.GetConversation()})]
}
