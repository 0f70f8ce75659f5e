package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// presenceVisibleTo reports whether another user may see this user's presence. An ignored
// user sees what the setting NOBODY shows, so a block looks like that setting.
func (s *State) presenceVisibleTo(user string) bool {
	if user == s.id {
		return true
	}
	if !s.exists() || s.ignores(user) {
		return false
	}
	switch s.account.GetProfile().GetLastSeen() {
	case storepb.Profile_EVERYONE:
		return true
	case storepb.Profile_CONTACTS:
		return s.listed(user) || s.contact(user)
	}
	return false
}

// contact reports whether messages went both ways: this user accepted one from the peer,
// and got a receipt for one of its own. Silent messages do not count, and neither do those of
// former owners of either name.
func (s *State) contact(user string) bool {
	c := s.conv(user)
	if user == s.met.peer && c.generation < s.met.generation {
		return false // meet did not find the conversation in memory, so it is still a former owner's
	}
	return c.theirsCounts() && s.hasWritten(c)
}

// isSilent reports whether a message is one that an SDK sends without its user, such as a group
// key or a request for a repair.
func isSilent(m *nodepb.Send) bool {
	return m.GetKind() == uint32(clientpb.Kind_CONTROL) && m.GetPush() == uint32(clientpb.Send_NONE)
}

// theirsCounts reports whether the peer has sent a receipt for a message that was not silent.
func (c *conv) theirsCounts() bool { return c.theirs.seq > c.since && !c.theirs.silent }

// hasWritten reports whether this user has accepted a message from the peer that was not silent.
func (s *State) hasWritten(c *conv) bool {
	if c.lastOrder <= c.silent {
		return false
	}
	start := s.account.GetStartTime()
	return c.generation == 0 && start == 0 || c.sender.AcceptedSince(c.generation, start)
}

func (t *stepper) watch(m *nodepb.Watch) {
	o := m.GetOrigin()
	p := &nodepb.Presence{User: t.id, Ref: m.GetRef()}
	shown := t.presenceVisibleTo(o.GetUser())
	if shown {
		p.Online, p.LastSeen = t.online(), t.lastSeen()
	}
	t.effect(actor.AddWatch{Conn: o.GetConn(), Watcher: o.GetUser(), Shown: shown, Again: m.GetAgain()})
	t.effect(actor.Ephemeral{Conn: o.GetConn(), Msg: p})
}

// noteContact renews the watches of a peer that has just become a contact.
func (t *stepper) noteContact(peer string, before bool) {
	if !before && t.account.GetProfile().GetLastSeen() == storepb.Profile_CONTACTS && t.contact(peer) {
		t.effect(actor.Rewatch{User: peer})
	}
}

func (t *stepper) typing(m *nodepb.Typing) {
	t.forwardEphemeral(m.GetOrigin(), func() actor.Ephemeral {
		return actor.Ephemeral{Msg: &nodepb.Notice{From: m.GetOrigin(), On: m.GetOn()}}
	})
}

func (t *stepper) signal(m *nodepb.Signal) {
	t.notifyCall(m) // before the signal ends the long polls
	t.forwardEphemeral(m.GetOrigin(), func() actor.Ephemeral {
		return actor.Ephemeral{Msg: &nodepb.Ring{From: m.GetOrigin(), Bytes: m.GetBytes()}}
	})
}

// forwardEphemeral sends typing or a signal to the connected and polling devices, except the
// one it came from.
func (t *stepper) forwardEphemeral(from *nodepb.Origin, make func() actor.Ephemeral) {
	if !t.exists() || t.ignores(from.GetUser()) {
		return
	}
	for _, d := range t.devices {
		if from.GetUser() == t.id && from.GetDevice() == d.number() {
			continue
		}
		if d.attached() {
			e := make()
			e.Conn = d.att.Conn
			t.effect(e)
		}
		if d.polled != nil || len(t.parked) > 0 {
			t.keepForPoll(d, make().Msg)
		}
	}
}
