package shard

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Waiting describes the proposal or read that a leader has in flight.
type Waiting struct {
	// Batch identifies the proposal or read. It differs from the Batch of the leader's previous proposal or read.
	Batch uint64
	// ForDisk means that the leader is waiting for its own log to be synced to disk. Otherwise the leader is waiting
	// for the followers.
	ForDisk bool
}

// Waiting describes the proposal or read in flight. It returns false if there is none, or if the
// replica is not the leader. Call it between rounds.
func (g *RaftGroup) Waiting() (Waiting, bool) {
	if g.role != Leading || g.proposal.stage == nothing && len(g.reads) == 0 && !g.queuedWork {
		return Waiting{}, false
	}

	// After a round of the loop, dirty or queuedWork is set only if the group is waiting for a disk sync. That sync may
	// have just finished and woken the loop.
	forDisk := g.awaitsSync || g.dirty || g.queuedWork
	return Waiting{Batch: g.applied + g.lastRead, ForDisk: forDisk || !g.set.collecting()}, true
}

// Awaited calls visit with the node of each voter that has not confirmed the proposal in flight. Raft
// does not report which voters have confirmed a read, so for a read Awaited visits all other voters.
func (g *RaftGroup) Awaited(visit func(node string)) {
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		hasConfirmed := g.proposal.index != 0 && pr.Match >= g.proposal.index
		if id != g.Replica() && slices.Contains(g.voters(), id) && !hasConfirmed {
			visit(g.replicas[id])
		}
	})
}
