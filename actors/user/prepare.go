package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Prepare implements actor.Core. Before an activation's first step it may run off the loop, so it
// reads ahead for the inputs that carry messages and presence. No step depends on that.
func (u *State) Prepare(in actor.Input, rows actor.Rows) error {
	if !u.stepped {
		u.rows.store = rows
		u.readAhead(in)
		u.quota.loadDroppable()
		for _, id := range u.inbox.due(in) {
			u.readPeer(id)
		}
		u.rows.store = nil
	}
	return u.rows.err
}

func (u *State) readAhead(in actor.Input) {
	switch m := in.(type) {
	case *nodepb.Send:
		u.readPeer(m.GetOrigin().GetUser())
	case *nodepb.Read:
		u.readPeer(m.GetPeer())
	case *nodepb.Ack:
		u.readAcked(m.GetOrigin().GetDevice(), m.GetSeq())
	case *nodepb.Attach:
		u.readAcked(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Detach:
		u.readAcked(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Watch:
		u.convs.get(m.GetOrigin().GetUser())
		presenceOf(u).visibleTo(m.GetOrigin().GetUser())
	case *nodepb.Typing:
		u.ignores(m.GetOrigin().GetUser())
	case *nodepb.Signal:
		u.ignores(m.GetOrigin().GetUser())
	case group.Typing:
		membershipsOf(u).has(m.Group)
		u.ignores(m.Typing.GetUser())
	case group.Push:
		u.readPeer(m.Group)
	case actor.Tick:
		u.convs.loadExpiring(m.Expiry)
	case actor.Relayed:
		if w := m.Step.GetWatermark(); w != nil {
			u.convs.get(w.GetPeer())
		}
	case *nodepb.Ask:
		switch b := m.GetBody().(type) {
		case *nodepb.Ask_Send:
			u.readAhead(b.Send)
		case *nodepb.Ask_Read:
			u.readAhead(b.Read)
		case *nodepb.Ask_AckUpTo:
			u.readAcked(m.GetDevice(), b.AckUpTo.GetSeq())
		}
	}
}

// readPeer reads what a message from a user or a group needs.
func (u *State) readPeer(peer string) {
	if u.convs.get(peer).group != nil {
		membershipsOf(u).has(peer)
	} else {
		u.ignores(peer)
	}
	if u.push.hasTargets() {
		convListOf(u).mute(peer)
	}
}

func (u *State) readAcked(device uint32, seq uint64) {
	if d := u.devices.get(device); d != nil && seq > d.cursor {
		for _, it := range u.index.items[u.index.after(d.cursor):u.index.after(seq)] {
			if it.needsConv() {
				u.readPeer(it.peer)
			}
		}
	}
}
