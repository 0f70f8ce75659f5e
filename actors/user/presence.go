package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// presence passes on what is never stored: who is online, typing and signals.
type presence struct{ u *State }

func presenceOf(u *State) presence { return presence{u} }

// visibleTo reports whether another user may see this user's presence. An ignored
// user sees what the setting NOBODY shows, so a block looks like that setting.
func (pr presence) visibleTo(user string) bool {
	if user == pr.u.id {
		return true
	}
	return pr.u.exists() && !pr.u.ignores(user) && pr.admits(pr.u.account.GetProfile().GetLastSeen(), user)
}

// admits reports whether a privacy setting includes another user.
func (pr presence) admits(who storepb.Profile_Privacy, user string) bool {
	switch who {
	case storepb.Profile_EVERYONE:
		return true
	case storepb.Profile_CONTACTS:
		return contactsOf(pr.u).Has(user) || pr.u.convs.contact(user)
	}
	return false
}

// contact reports whether messages went both ways: this user accepted one from the peer,
// and got a receipt for one of its own. Silent messages do not count, and neither do those of
// former owners of either name, provided that meetSender has read the conversation.
func (cs *conversations) contact(user string) bool {
	c := cs.get(user)
	return c.theirsCounts() && cs.hasWritten(c)
}

// isSilent reports whether a message is one that an SDK sends without its user, such as a group
// key or a request for a repair.
func isSilent(m *nodepb.Send) bool {
	return m.GetKind() == uint32(clientpb.Kind_CONTROL) && m.GetPush() == uint32(clientpb.Send_NONE)
}

// theirsCounts reports whether the peer has sent a receipt for a message that was not silent.
func (c *conv) theirsCounts() bool { return c.theirs.seq > c.since && !c.theirs.silent }

// hasWritten reports whether this user has accepted a message from the peer that was not silent.
func (cs *conversations) hasWritten(c *conv) bool { return c.lastOrder > c.silent && cs.hasSent(c) }

// hasSent is hasWritten for any message.
func (cs *conversations) hasSent(c *conv) bool {
	if c.lastOrder == 0 {
		return false
	}
	start := cs.u.account.GetStartTime()
	return c.generation == 0 && start == 0 || c.sender.AcceptedSince(c.generation, start)
}

func (pr presence) watch(m *nodepb.Watch) {
	o := m.GetOrigin()
	p := &nodepb.Presence{User: pr.u.id, To: o.GetUser(), Ref: m.GetRef()}
	shown := pr.visibleTo(o.GetUser())
	if shown && rollCallOf(pr.u).undecided() {
		p.Undecided = true
		pr.u.effect(actor.Hold{Input: &nodepb.Watch{Origin: o, Ref: m.GetRef(), Again: true}})
	} else if shown {
		p.Online, p.LastSeen = pr.shownOnline(), pr.u.devices.lastSeen()
	}
	pr.u.effect(actor.AddWatch{Conn: o.GetConn(), Watcher: o.GetUser(), Shown: shown, Again: m.GetAgain()})
	pr.u.effect(actor.Ephemeral{Conn: o.GetConn(), Msg: p})
}

// noteContact renews the watches of a peer that has just become a contact.
func (pr presence) noteContact(peer string, before bool) {
	if !before && pr.u.account.GetProfile().GetLastSeen() == storepb.Profile_CONTACTS && pr.u.convs.contact(peer) {
		pr.u.effect(actor.Rewatch{User: peer})
	}
}

func (pr presence) typing(m *nodepb.Typing) {
	if pr.u.isFormerOwnersDevice(m.GetKnownDevice()) {
		return
	}
	pr.forwardEphemeral(m.GetOrigin(), func() actor.Ephemeral {
		return actor.Ephemeral{Msg: &nodepb.Notice{From: m.GetOrigin(), To: pr.u.id, On: m.GetOn(), Id: m.GetId(), Draft: m.GetDraft()}}
	})
}

func (pr presence) signal(m *nodepb.Signal) {
	pr.u.push.notifyCall(m) // before the signal ends the long polls
	pr.forwardEphemeral(m.GetOrigin(), func() actor.Ephemeral {
		return actor.Ephemeral{Msg: &nodepb.Ring{From: m.GetOrigin(), To: pr.u.id, Bytes: m.GetBytes()}}
	})
}

// forwardEphemeral sends typing or a signal to the connected and polling devices, except the
// one it came from.
func (pr presence) forwardEphemeral(from *nodepb.Origin, make func() actor.Ephemeral) {
	if !pr.u.exists() || pr.u.ignores(from.GetUser()) {
		return
	}
	for _, d := range pr.u.devices.list {
		if from.GetUser() == pr.u.id && from.GetDevice() == d.number() {
			continue
		}
		if d.attached() {
			e := make()
			e.Conn = d.att.Conn
			pr.u.effect(e)
		}
		if d.polled != nil || len(pr.u.polls.parked) > 0 {
			pr.u.polls.keep(d, make().Msg)
		}
	}
}

// goOffline announces the end of the user's last known session. A roll call may yet find another.
func (st *step) goOffline(lastSeen uint64) {
	if st.anyRedirected() {
		return // see notReturned
	}
	if st.ctx.RollCall != 0 {
		st.effect(actor.Hold{Input: actor.Offline{LastSeen: lastSeen}})
		return
	}
	st.effect(actor.PresenceChanged{LastSeen: lastSeen})
}

// noteOffline tells watchers if unlinking has ended the user's last session.
func (pr presence) noteOffline(wasOnline bool) {
	if wasOnline && !pr.u.devices.online() {
		pr.u.goOffline(max(pr.u.devices.lastSeen(), pr.u.ctx.Now))
	}
}

// groupTyping shows another member's typing to the connected devices.
func (pr presence) groupTyping(m group.Typing) {
	from := &nodepb.Origin{User: m.Typing.GetUser(), Device: m.Typing.GetDevice()}
	if from.GetUser() != pr.u.id && membershipsOf(pr.u).isMember(m.Group) {
		pr.forwardEphemeral(from, func() actor.Ephemeral {
			return actor.Ephemeral{Msg: &nodepb.Notice{From: from, To: pr.u.id, On: m.Typing.GetOn(), Group: m.Group, Id: m.Typing.GetId(), Draft: m.Typing.GetDraft()}}
		})
	}
}
