package shard

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// An idle replica becomes quiescent: its RawNode is neither ticked nor polled, which saves most of
// the cost of hundreds of idle groups. The replica still sends and answers heartbeats when Raft
// would (heartbeat.go). So it need not agree with the other replicas on being quiescent.
//
// Any other message, or two missed heartbeats, ends quiescence. Raft is then given the ticks
// that it missed, so its timeouts expire as they would have. A heartbeat that arrives during a
// stalled sync also ends quiescence, so that a node whose disk hangs stops responding.

// maxSilence is how many ticks a quiescent follower waits for its leader, and a leader for each follower.
func (c *Config) maxSilence() int { return 2 * c.HeartbeatTicks }

// raftClock gives a RawNode its ticks, and counts those that it misses while it is quiescent.
type raftClock struct {
	node   *raft.RawNode
	config *Config

	quorumTicks int    // leader: ticks since Raft last checked its quorum
	skipTicks   uint64 // leader: see alignHeartbeats

	quiescent   bool
	missedTicks int // quiescent leader: ticks since it became quiescent
	seenSilence int // quiescent follower: the part of its leader's silence that Raft has counted
}

func (c *raftClock) tick() {
	c.node.Tick()
	c.quorumTicks = (c.quorumTicks + 1) % c.config.ElectionTicks
}

// alignHeartbeats makes a leader that has just sent heartbeats skip ticks, until it is in phase with
// the other idle leaders on this node. Their heartbeats then share one batch, as do the responses.
func (c *raftClock) alignHeartbeats(now uint64) {
	every := uint64(c.config.HeartbeatTicks)
	if off := now % every; off != 0 {
		c.skipTicks = every - off
	}
}

// quorumCheckIsNear reports whether Raft is about to check its quorum, as it does once per election
// timeout. A leader quiesces only at this point, so that it steps down no later than usual if it
// loses its followers while it is quiescent.
func (c *raftClock) quorumCheckIsNear() bool {
	return c.quorumTicks >= c.config.ElectionTicks-c.config.HeartbeatTicks
}

// pause begins quiescence. For a follower, silence is the ticks since its leader's last message.
func (c *raftClock) pause(silence int) { c.quiescent, c.missedTicks, c.seenSilence = true, 0, silence }

// resume ends quiescence, and brings Raft's timers up to date.
func (c *raftClock) resume(role Role, silence int) {
	missed := c.missedTicks % c.config.HeartbeatTicks // a leader's heartbeats stay aligned
	if role == Follower {
		missed = max(0, silence-c.seenSilence) // Raft's election timer then matches electionTimer
	}
	c.quiescent = false
	for range missed {
		c.tick()
	}
}

// mayQuiesce reports whether the replica has seen only heartbeats for an election timeout, and has no work.
func (g *RaftGroup) mayQuiesce() bool {
	c := &g.set.config
	recentlyActive := g.set.ticks-g.lastActivity < uint64(c.ElectionTicks)
	hasWork := g.queuedWork || g.clock.skipTicks > 0 || !g.idle()
	switch {
	case recentlyActive, hasWork, g.set.stalled(), g.election.tries > 0:
		return false
	case g.state == raft.StateFollower:
		return g.leader != raft.None && g.election.silent <= c.maxSilence()
	}
	return g.role == Leading && g.clock.quorumCheckIsNear() && !g.Changing() && g.followersCaughtUp()
}

// followersCaughtUp reports whether every other replica is an active voter with the full log.
func (g *RaftGroup) followersCaughtUp() bool {
	all, last := true, uint64(0)
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		last = max(last, pr.Match)
		all = all && (id == g.Replica() || pr.State == tracker.StateReplicate && pr.Match == g.applied)
	})
	return all && last == g.applied && g.Learners() == 0 && !g.peers.anySilent(g.conf.GetVoters(), g.set.ticks)
}

// tickQuiescent is the tick of a quiescent replica.
func (g *RaftGroup) tickQuiescent() {
	if g.role == Follower {
		if g.election.silent++; g.election.silent > g.set.config.maxSilence() {
			g.unquiesce()
		}
		return
	}

	g.clock.missedTicks++
	if g.peers.anySilent(g.conf.GetVoters(), g.set.ticks) {
		g.unquiesce()
	} else if g.set.HeartbeatTick() {
		g.heartbeats.beat(g.conf.GetVoters(), g.term, g.applied)
	}
}

// stepQuiescent handles an idle heartbeat or response without Raft. It returns false if Raft must
// see the message.
func (g *RaftGroup) stepQuiescent(m *raftpb.Message, brief bool) bool {
	if !isIdleHeartbeat(m) || m.GetTerm() != g.term || g.set.stalled() {
		return false
	}
	if m.GetType() == raftpb.MsgHeartbeatResp {
		g.heartbeats.noteResponse(m.GetFrom(), brief)
		return g.role == Leading
	}
	if g.role != Follower || m.GetFrom() != g.leader || m.GetCommit() > g.applied {
		return false
	}
	g.election.reset()
	g.heartbeats.respond(g.leader, g.term)
	return true
}

// unquiesce ends quiescence. Call it before any other use of the RawNode.
func (g *RaftGroup) unquiesce() {
	if g.clock.quiescent {
		g.clock.resume(g.role, g.election.silent)
		g.heartbeats.brief, g.lastActivity = nil, g.set.ticks
		g.markDirty()
	}
}
