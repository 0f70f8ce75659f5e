package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Prepare implements actor.Core. It loads the conversations and other rows that the input needs.
func (s *State) Prepare(in actor.Input, rows actor.Rows) error {
	s.refreshSettings()
	for _, peer := range s.peersFor(in) {
		if err := s.needPeer(peer, rows); err != nil {
			return err
		}
	}
	if m, ok := in.(actor.Relayed); ok && m.Step.GetChannelChange() != nil {
		if err := s.needRow(membershipRow, m.Step.GetChannelChange().GetGroup(), rows); err != nil {
			return err
		}
	}
	if err := s.prepareTables(in, rows); err != nil {
		return err
	}
	if err := s.prepareDrops(rows); err != nil {
		return err
	}
	return s.prepareGroups(in, rows)
}

func (s *State) needPeer(peer string, rows actor.Rows) error {
	if s.hasPeer(peer) {
		return nil
	}
	return s.loadPeer(peer, rows)
}

// peersFor names the conversations that an input touches. The list is valid until the next
// call.
func (s *State) peersFor(in actor.Input) []string {
	switch m := in.(type) {
	case *nodepb.Send:
		return s.needsOne(m.GetOrigin().GetUser())
	case *nodepb.Ack:
		return s.peersUpTo(m.GetOrigin().GetDevice(), m.GetSeq())
	case actor.Relayed:
		if w := m.Step.GetWatermark(); w != nil {
			return s.needsOne(w.GetPeer())
		}
	case group.Push:
		return s.needsOne(m.Group)
	case *nodepb.Read:
		return s.needsOne(m.GetPeer())
	case *nodepb.Attach:
		return s.peersUpTo(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Detach:
		return s.peersUpTo(m.GetOrigin().GetDevice(), m.GetAcked())
	case *nodepb.Watch:
		return s.needsOne(m.GetOrigin().GetUser())
	case *nodepb.Ask:
		if h := s.handlerOf(m); h.peers != nil {
			return h.peers(s, m)
		}
	case actor.Tick:
		if s.retry != 0 || s.absent(m.Expiry) != nil {
			return s.peers()
		}
		return s.peersExpiring(m.Expiry)
	}
	return nil
}

func (s *State) needsOne(peer string) []string {
	s.needed[0] = peer
	return s.needed[:]
}

// peers names the senders of all stored messages.
func (s *State) peers() []string {
	var peers []string
	for _, it := range s.index {
		peers = addPeer(peers, it)
	}
	return peers
}

// peersUpTo names the senders of the messages that the device would ack with seq.
func (s *State) peersUpTo(device uint32, seq uint64) []string {
	d := s.device(device)
	if d == nil {
		return nil
	}
	peers := s.needed[:0]
	for i := s.after(d.cursor); i < len(s.index) && s.index[i].seq <= seq; i++ {
		peers = addPeer(peers, s.index[i])
	}
	return peers
}

func (s *State) peersExpiring(now uint64) []string {
	var peers []string
	for _, it := range s.index {
		if it.expires != 0 && it.expires <= now {
			peers = addPeer(peers, it)
		}
	}
	return peers
}

func addPeer(peers []string, it item) []string {
	if !it.needsConv() || slices.Contains(peers, it.peer) {
		return peers
	}
	return append(peers, it.peer)
}
