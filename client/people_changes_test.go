package client_test

import (
	"time"

	"github.com/rookery-im/rookery/client"
)

// This file has the steps of a schedule that change a chat. The judge treats a change as a message
// that has no placeholder.

var simChanges = []string{"edit", "deletion", "reaction", "vote", "timer"}

func (s *simulation) change() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.online() && d.approved })
	if d == nil {
		return false
	}
	u, g := s.someConversation(d)
	what := pick(s, simChanges)
	var target *simMessage
	if what != "timer" {
		s.locked(func() { target = pick(s, s.targetsFor(d.user, u, g, what == "edit" || what == "deletion")) })
		if target == nil {
			target = s.say(d, u, g)
		}
	}

	if m, draft := s.writeChange(d, u, g, what, target); s.oneIn(4) {
		s.enqueue(m, draft) // it races with the next steps
	} else {
		s.send(m, draft)
	}
	return true
}

// targetsFor returns the messages that a user can change in a conversation. It needs mu.
func (s *simulation) targetsFor(by, u *simUser, g *simGroup, onlyOwn bool) []*simMessage {
	return those(s.messages, func(m *simMessage) bool {
		switch {
		case m.order == 0 || m.change != "" || m.deleted:
			return false
		case m.from.user == by:
			return m.user == u && m.group == g
		case onlyOwn:
			return false
		case g != nil:
			return m.group == g
		}
		return m.from.user == u && m.user == by
	})
}

func (s *simulation) writeChange(d *simDevice, u *simUser, g *simGroup, what string, target *simMessage) (*simMessage, client.Draft) {
	m, draft := s.write(d, u, g)
	var err error
	switch what {
	case "edit":
		draft, err = client.EditDraft(draft.To, target.id, m.text)
	case "deletion":
		draft, err = client.DeleteDraft(draft.To, target.id)
	case "reaction":
		draft, err = client.ReactionDraft(draft.To, target.id, "👍")
	case "vote":
		draft, err = client.ReactionDraft(draft.To, target.id, "1,3")
	case "timer": // off, or longer than any run
		draft, err = client.TimerDraft(draft.To, time.Duration(s.rng.IntN(3))*24*time.Hour)
	}
	if err != nil {
		s.t.Fatalf("%s: %v", m, err)
	}

	draft.ID = m.id
	s.locked(func() {
		m.change, m.target, m.payload = what, target, string(draft.Payload)
		if what == "deletion" {
			target.deleted = true
		}
		s.note("that is %s", m)
	})
	return m, draft
}

// The functions below need mu.

// isMoot reports whether a group's message, or the target of an edit, was deleted. A device drops both
// if the deletion has overtaken them.
func (m *simMessage) isMoot() bool {
	return m.group != nil && (m.deleted || m.change == "edit" && m.target.deleted)
}

// isEmptied reports whether a payload is what a repair brings of a deleted message, or of its edit.
func (m *simMessage) isEmptied(payload []byte) bool {
	return m.deleted && len(payload) == 0 || m.change == "edit" && m.target.deleted && string(payload) == `{"edit":{}}`
}

// isFormersDeletion reports whether an event is the copy of a deletion that a former member gets.
func (s *simulation) isFormersDeletion(e *client.Message) bool {
	target := s.byID[e.ReplyTo]
	return e.Order == 0 && target != nil && target.deleted && target.group != nil && target.from.user.name == e.From.User
}
