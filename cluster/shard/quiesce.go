package shard

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// An idle group becomes quiescent: its RawNode is neither ticked nor polled, which saves most
// of the cost of hundreds of idle groups. This file then sends and receives the heartbeats,
// when Raft would. So each replica decides alone. Between two quiescent ones they are brief (brief.go).
//
// Any other message, or two missed heartbeats, ends quiescence. Raft is then given the ticks
// that it missed, so its timeouts expire as they would have. A heartbeat that arrives during a
// stalled sync also ends it, so that a node whose disk hangs stops responding.

// maxSilence is how many ticks a quiescent replica waits for its leader or for any follower.
func (c *Config) maxSilence() int { return 2 * c.HeartbeatTicks }

// maybeQuiesce makes the group quiescent after an election timeout of nothing but heartbeats.
func (g *RaftGroup) maybeQuiesce() {
	c := &g.set.config
	hasWork := g.queuedWork || g.skipTicks > 0 || !g.idle()
	still := g.set.ticks-g.lastActivity >= uint64(c.ElectionTicks) && !hasWork && !g.set.stalled()
	switch {
	case !still || g.election.tries > 0:
	case g.state == raft.StateFollower:
		g.quiescent, g.idleTicks = g.leader != raft.None && g.election.silent <= c.maxSilence(), -g.election.silent
	case g.role == Leading:
		// Raft checks its quorum once per election timeout. Quiescing just before that check
		// means that a leader which loses its followers steps down no later than it would
		// have.
		g.quiescent, g.idleTicks = g.quorumTicks >= c.ElectionTicks-c.HeartbeatTicks && !g.Changing() && g.followersCaughtUp(), 0
	}
}

// followersCaughtUp reports whether every other replica is an active voter with the full log.
func (g *RaftGroup) followersCaughtUp() bool {
	all, last := true, uint64(0)
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		last = max(last, pr.Match)
		all = all && (id == g.Replica() || pr.State == tracker.StateReplicate && pr.Match == g.applied)
	})
	return all && last == g.applied && g.Learners() == 0 && !g.followerSilent()
}

// followerSilent reports whether any follower has not responded for too long.
func (g *RaftGroup) followerSilent() bool {
	for _, id := range g.conf.GetVoters() {
		if id != g.Replica() && g.set.ticks-g.lastResponse[id] > uint64(g.set.config.maxSilence()) {
			return true
		}
	}
	return false
}

// tickQuiescent is the tick of a quiescent group.
func (g *RaftGroup) tickQuiescent() {
	if g.role == Follower {
		g.election.silent++
	} else {
		g.idleTicks++
	}
	switch {
	case g.role == Follower && g.election.silent <= g.set.config.maxSilence():
	case g.role == Follower, g.followerSilent():
		g.unquiesce()
	case g.set.HeartbeatTick():
		for _, id := range g.conf.GetVoters() {
			if id != g.Replica() {
				g.sendHeartbeat(raftpb.MsgHeartbeat, id)
			}
		}
	}
}

// sendHeartbeat sends a heartbeat or a heartbeat response, bypassing Raft.
func (g *RaftGroup) sendHeartbeat(kind raftpb.MessageType, to uint64) {
	if g.mayBeBrief(to) {
		g.sendBrief(kind, to)
		return
	}
	m := &raftpb.Message{Type: kind.Enum(), From: new(g.Replica()), To: &to, Term: new(g.term)}
	if kind == raftpb.MsgHeartbeat {
		m.Commit = new(g.applied)
	}
	g.set.send(g, []*raftpb.Message{m})
}

// handleHeartbeat handles an idle heartbeat without Raft. It returns false if Raft must see
// the message.
func (g *RaftGroup) handleHeartbeat(m *raftpb.Message) bool {
	if !isIdleHeartbeat(m) || m.GetTerm() != g.term || g.set.stalled() {
		return false
	}
	if m.GetType() == raftpb.MsgHeartbeatResp {
		g.quiescentFollowers = slices.DeleteFunc(g.quiescentFollowers, func(id uint64) bool { return id == m.GetFrom() })
		return g.role == Leading
	}
	if g.role != Follower || m.GetFrom() != g.leader || m.GetCommit() > g.applied {
		return false
	}
	g.election.reset()
	g.sendHeartbeat(raftpb.MsgHeartbeatResp, g.leader)
	return true
}

// unquiesce gives Raft the ticks that it missed. Call it before any other use of the RawNode.
func (g *RaftGroup) unquiesce() {
	if !g.quiescent {
		return
	}
	missed := g.idleTicks % g.set.config.HeartbeatTicks // keeps its heartbeats aligned
	if g.role == Follower {
		missed = max(0, g.election.silent+g.idleTicks) // Raft's election timer matches ours
	}
	g.quiescent, g.quiescentFollowers, g.lastActivity = false, nil, g.set.ticks
	for range missed {
		g.tickRaft()
	}
	g.markDirty()
}
