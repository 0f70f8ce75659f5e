package grouplog

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Empty replaces a stored message or post by an entry without content. Every branch must have
// the message. What is left lets a removal find the branches' copies, and a sender ask for receipts.
func Empty(o *core.Output, e *storepb.Entry) {
	m := MessageOf(e)
	rest := &storepb.Message{
		Id: m.GetId(), From: m.GetFrom(), Order: m.GetOrder(), Time: m.GetTime(),
		Kind: m.GetKind(), OlderChange: m.GetOlderChange(),
	}
	if HasTarget(m) {
		rest.ReplyTo = m.GetReplyTo()
		if dedup.Subject(m) != nil {
			rest.Payload = []byte(`{"edit":{}}`)
		} else if dedup.IsReaction(m) {
			rest.Payload = []byte(`{"reaction":{}}`)
		}
	}

	o.Put(mailbox.Entry, string(mailbox.U64(e.GetSeq())), &storepb.Entry{
		Seq: e.GetSeq(), Expires: e.GetExpires(), Emptied: true, Body: &storepb.Entry_Message{Message: rest},
	})
}

// HasTarget reports whether a message acts on another: an edit, a reaction, a deletion or a removal.
func HasTarget(m *storepb.Message) bool { return IsControl(m) && len(m.GetReplyTo()) > 0 }

// MessageOf returns an entry's message or post, or nil.
func MessageOf(e *storepb.Entry) *storepb.Message {
	if m := e.GetPost(); m != nil {
		return m
	}
	return e.GetMessage()
}

// OnlyErases reports whether a message is the removal of an encrypted one, which mailboxes do not pass on.
func OnlyErases(m *storepb.Message) bool {
	return m.GetRemovedBy() != "" && m.GetPush() == uint32(clientpb.Send_NONE)
}

// IsControl reports whether a message is of kind CONTROL.
func IsControl(m *storepb.Message) bool { return m.GetKind() == uint32(clientpb.Kind_CONTROL) }

// timerBefore returns the timer that applies at the given time, or nil. timers must be sorted oldest first.
func timerBefore(timers []*storepb.GroupTimer, time uint64) (last *storepb.GroupTimer) {
	for _, timer := range timers {
		if timer.GetTime() < time {
			last = timer
		}
	}
	return last
}

// Disappears returns when a message expires under the conversation's timers, or 0 if it does not
// expire. timers must be sorted oldest first.
func Disappears(timers []*storepb.GroupTimer, m *storepb.Message) uint64 {
	seconds := timerBefore(timers, m.GetTime()).GetSeconds()
	if seconds == 0 || IsControl(m) {
		return 0
	}
	return m.GetTime()>>16 + 1000*uint64(seconds)
}

// Lifetime returns the disappearing-message timer to attach to a new message, or nil. A device that missed a timer
// change learns the timer from the message. An encrypted message gets nil, because its ciphertext already contains the
// sender's timer.
func Lifetime(level feature.Level, timers []*storepb.GroupTimer, m *storepb.Message) *storepb.GroupTimer {
	if level < feature.Lifetimes || IsControl(m) || m.GetKind() == uint32(clientpb.Kind_ENCRYPTED) {
		return nil
	}
	return timerBefore(timers, m.GetTime())
}

// ShownUntil returns when pages stop showing an entry of the log, which may be nil. The timers
// cover the entries of releases before 0.3.
func ShownUntil(timers []*storepb.GroupTimer, e *storepb.Entry) uint64 {
	if e.GetEmptied() {
		return 0
	}
	return core.Earliest(e.GetExpires(), e.GetDisappears(), Disappears(timers, MessageOf(e)))
}

// Deliverable is ShownUntil for the pages from which devices get their messages. A gap in time
// delays the end of an entry there, unless a user has chosen it.
func Deliverable(timers []*storepb.GroupTimer, e *storepb.Entry, now actor.Tick) bool {
	until := ShownUntil(timers, e)
	if chosen := e.GetOwnTtl() || until < e.GetExpires(); chosen {
		return until > now.Clock()
	}
	return until > now.Expiry
}
