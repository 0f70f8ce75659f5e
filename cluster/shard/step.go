package shard

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Step delivers a message from a node to a group's replica here. It refuses a message with the
// wrong recipient or sender. Replica ids are never reused, so a late message cannot reach a
// removed replica's successor.
func (s *Set) Step(node string, group uint32, m *raftpb.Message) error {
	g := s.groups[group]
	delete(s.gone, node)
	switch {
	case s.err != nil:
		return fmt.Errorf("%w: %w", ErrBroken, s.err)
	case g != nil && isBrief(m):
		return g.stepBrief(node, m)
	case g == nil || m.GetTo() != g.Replica():
		return fmt.Errorf("%w: %x of group %d", ErrNoReplica, m.GetTo(), group)
	case !g.peers.acceptSender(node, m.GetFrom()):
		return fmt.Errorf("%w: %x of group %d is not on %s", ErrNoReplica, m.GetFrom(), group, node)
	}
	if kind := m.GetType(); kind == raftpb.MsgPreVote || kind == raftpb.MsgVote {
		g.notifyRemoved(node, m.GetFrom())
	}
	return g.Step(m)
}

// stepBrief adds the sender and the recipient to a brief message, and handles it. If it refuses the message, the
// leader misses a response, which soon ends its quiescence.
func (g *RaftGroup) stepBrief(node string, m *raftpb.Message) error {
	from, known := g.replicaOn(node)
	if !known || m.GetTerm() != g.term {
		return fmt.Errorf("%w: group %d has none of term %d on %s", ErrNoReplica, g.id, m.GetTerm(), node)
	}
	return g.step(newHeartbeat(m.GetType(), from, g.Replica(), g.term), true)
}

// followerOverlayFactor times Config.OverlayBound is the overlay size at which a follower
// drops entries. The other replicas continue without it until its disk catches up.
const followerOverlayFactor = 2

// Step handles a message from another replica.
func (g *RaftGroup) Step(m *raftpb.Message) error { return g.step(m, false) }

func (g *RaftGroup) step(m *raftpb.Message, wasBrief bool) error {
	if g.set.err != nil {
		return fmt.Errorf("%w: %w", ErrBroken, g.set.err)
	}
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgTimeoutNow,
		raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp:
	default:
		// Proposals and reads are not forwarded, and snapshots have their own protocol.
		return fmt.Errorf("%w: %v", ErrMessage, m.GetType())
	}
	if len(m.GetEntries()) > 0 && g.set.config.Store.Bytes() >= followerOverlayFactor*g.set.config.OverlayBound {
		g.set.config.Metrics.drop(dropOverloaded, 1)
		return nil // the leader retransmits it
	}
	if g.role != Follower && raft.IsResponseMsg(m.GetType()) { // only a response proves that the link works both ways
		g.peers.lastResponse[m.GetFrom()] = g.set.ticks
	}
	if g.clock.quiescent && g.stepQuiescent(m, wasBrief) {
		return nil
	}
	g.unquiesce()
	if m.GetType() == raftpb.MsgHeartbeatResp {
		g.notices.mayProbe = true
	}
	err := g.node.Step(m)
	g.markDirty()
	if kind := m.GetType(); (kind == raftpb.MsgApp || kind == raftpb.MsgHeartbeat) && m.GetFrom() == g.leader && m.GetTerm() >= g.term {
		g.election.reset()
	}
	if err != nil {
		return fmt.Errorf("shard: group %d: step: %w", g.id, err)
	}
	return nil
}

// active reports whether a replica responded within an election timeout. Raft's RecentActive
// cannot be used, because every quorum check resets it.
func (g *RaftGroup) active(id uint64) bool {
	at, ok := g.peers.lastResponse[id]
	node, _ := g.peers.nodeOf(id)
	return id == g.Replica() || ok && g.set.ticks-at <= uint64(g.set.config.ElectionTicks) && !g.set.gone[node]
}
