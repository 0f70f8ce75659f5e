package shard

import (
	"slices"

	"go.etcd.io/raft/v3"
)

const (
	// staggerTicks separate the campaigns of successive voters. That leaves time for an
	// election, with its two syncs, on a slow disk.
	staggerTicks = 3
	// retryTicks is the delay after the first failed campaign. It doubles up to an election
	// timeout.
	retryTicks = 3
	// triesWithoutJitter is how many campaigns start before jitter is added to the delay.
	triesWithoutJitter = 2
)

// electionTimer decides when a replica campaigns: see the package comment.
type electionTimer struct {
	silent int    // ticks since the leader's last message, a new term, or the last campaign
	tries  int    // campaigns since the leader was lost; the loss itself counts as one
	last   uint64 // the last known leader
}

// setLeader records the current leader, or raft.None.
func (c *electionTimer) setLeader(leader uint64) {
	switch {
	case leader != raft.None:
		*c = electionTimer{last: leader}
	case c.last != raft.None && c.tries == 0:
		c.silent, c.tries = 0, 1
	}
}

// reset records a message from the leader.
func (c *electionTimer) reset() { c.silent, c.tries = 0, 0 }

// LiveLeader returns the node and term of the leader that this replica follows. ok is true
// only if that leader sent a message recently and has committed an entry of its term, so that
// it accepts proposals.
func (g *RaftGroup) LiveLeader() (node string, term uint64, ok bool) {
	c := &g.set.config
	if g.leader == raft.None || g.leader == g.Replica() || g.election.tries > 0 || g.election.silent > c.HeartbeatTicks+1 || g.appliedTerm != g.term {
		return "", 0, false
	}
	node, ok = g.peers.nodeOf(g.leader)
	return node, g.term, ok
}

// ForgetLeader tells the Set that there is good evidence that a node's process has ended. The
// groups that it led do not wait for an election timeout. They campaign on the next tick, by
// which time the other nodes have the same evidence. If the evidence was wrong, the leader's
// next heartbeat is accepted as usual.
func (s *Set) ForgetLeader(node string) {
	if s.err != nil {
		return
	}
	for _, g := range s.order {
		for _, holder := range g.replicas {
			if holder == node { // gateways come and go without limit
				s.gone[node] = true
			}
		}
		g.cancelTransferTo(node)
		if g.leader == raft.None || g.leader == g.Replica() || g.LeaderNode() != node {
			continue
		}
		g.unquiesce()
		if err := g.node.ForgetLeader(); err != nil {
			s.config.Logger.Warn("cannot forget the leader; waiting for the election timeout", "group", g.id, "error", err)
			continue
		}
		g.election.silent, g.election.tries = retryTicks-1, 1
		g.markDirty()
	}
}

// cancelTransferTo cancels a leadership transfer to that node, because the group accepts no
// proposals during a transfer.
func (g *RaftGroup) cancelTransferTo(node string) {
	if g.role != Leading || !g.transferring {
		return
	}
	if at, _ := g.peers.nodeOf(g.transferee); at == node {
		g.transferring, g.transferee = false, raft.None
	}
	if at, _ := g.peers.nodeOf(g.node.BasicStatus().LeadTransferee); at == node {
		g.node.TransferLeader(g.Replica()) // a transfer to itself cancels the pending one
		g.transferring = false
		g.markDirty()
	}
}

// maybeCampaign starts an election if this replica's delay has passed.
func (g *RaftGroup) maybeCampaign() {
	g.election.silent++
	if g.state == raft.StateLeader || !g.votes(g.Replica()) || g.election.silent < g.campaignDelay() {
		return
	}
	g.election.silent = 0
	g.election.tries++
	if err := g.Campaign(); err != nil {
		g.set.config.Logger.Warn("cannot start an election", "group", g.id, "error", err)
	}
}

// campaignDelay returns the ticks to wait before the next campaign.
func (g *RaftGroup) campaignDelay() int {
	election := g.set.config.ElectionTicks
	if g.election.tries == 0 {
		return election + 1 + staggerTicks*g.rank()
	}
	wait := retryTicks
	for range g.election.tries - 1 {
		if wait *= 2; wait >= election {
			wait = election
			break
		}
	}
	wait += staggerTicks * g.rank()
	if g.election.tries > triesWithoutJitter {
		wait += g.jitter(election)
	}
	return wait
}

// rank orders the voters by id, with the lost leader last. A standby lets all of them go first.
func (g *RaftGroup) rank() (rank int) {
	self := g.Replica()
	for _, id := range g.conf.GetVoters() {
		if id != g.election.last && (id < self || self == g.election.last) && id != self {
			rank++
		}
	}
	if g.set.config.Standby {
		rank += len(g.conf.GetVoters())
	}
	return rank
}

// jitter returns a number below n that differs by term and replica, so that two replicas which
// compute the same rank do not collide forever.
func (g *RaftGroup) jitter(n int) int {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	h := (g.Replica() ^ g.term*odd) * odd
	return int(h >> 33 % uint64(n))
}

func (g *RaftGroup) votes(id uint64) bool {
	return slices.Contains(g.conf.GetVoters(), id) || slices.Contains(g.conf.GetVotersOutgoing(), id)
}
