package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Prepare implements actor.Core. Before an activation's first step it may run off the loop, so it
// reads ahead for the inputs that carry messages and presence. No step depends on that.
func (s *State) Prepare(in actor.Input, rows actor.Rows) error {
	if !s.stepped {
		s.rows.store = rows
		s.readAhead(in)
		s.loadDroppable()
		for _, id := range s.dueGroups(in) {
			s.readPeer(id)
		}
		s.rows.store = nil
	}
	return s.rows.err
}

func (s *State) readAhead(in actor.Input) {
	switch m := in.(type) {
	case *nodepb.Send:
		s.readPeer(m.GetOrigin().GetUser())
	case *nodepb.Read:
		s.readPeer(m.GetPeer())
	case *nodepb.Ack:
		s.readAcked(m.GetOrigin().GetDevice(), m.GetSeq())
	case *nodepb.Attach:
		s.readAcked(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Detach:
		s.readAcked(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Watch:
		s.conv(m.GetOrigin().GetUser())
		s.presenceVisibleTo(m.GetOrigin().GetUser())
	case *nodepb.Typing:
		s.ignores(m.GetOrigin().GetUser())
	case *nodepb.Signal:
		s.ignores(m.GetOrigin().GetUser())
	case group.Typing:
		s.listsGroup(m.Group)
		s.ignores(m.Typing.GetUser())
	case group.Push:
		s.readPeer(m.Group)
	case actor.Tick:
		s.loadExpiring(m.Expiry)
	case actor.Relayed:
		if w := m.Step.GetWatermark(); w != nil {
			s.conv(w.GetPeer())
		}
	case *nodepb.Ask:
		switch b := m.GetBody().(type) {
		case *nodepb.Ask_Send:
			s.readAhead(b.Send)
		case *nodepb.Ask_Read:
			s.readAhead(b.Read)
		case *nodepb.Ask_AckUpTo:
			s.readAcked(m.GetDevice(), b.AckUpTo.GetSeq())
		}
	}
}

// readPeer reads what a message from a user or a group needs.
func (s *State) readPeer(peer string) {
	if s.conv(peer).group != nil {
		s.listsGroup(peer)
	} else {
		s.ignores(peer)
	}
	if s.hasTargets() {
		s.mute(peer)
	}
}

func (s *State) readAcked(device uint32, seq uint64) {
	if d := s.device(device); d != nil && seq > d.cursor {
		for _, it := range s.index[s.after(d.cursor):s.after(seq)] {
			if it.needsConv() {
				s.readPeer(it.peer)
			}
		}
	}
}
