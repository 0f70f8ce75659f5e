package shard

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Waiting describes a leader's proposal or read in flight.
type Waiting struct {
	// Batch differs from that of the leader's previous proposal or read.
	Batch uint64
	// ForDisk means that it waits for this node's log. Otherwise it waits for the followers.
	ForDisk bool
}

// Waiting returns false unless the replica leads and has something in flight. Call it between rounds.
func (g *RaftGroup) Waiting() (Waiting, bool) {
	if g.role != Leading || g.proposal.stage == nothing && len(g.reads) == 0 && !g.queuedWork {
		return Waiting{}, false
	}

	// A round leaves a group dirty or queued only behind a sync, whose end may have woken the loop just now.
	forDisk := g.awaitsSync || g.dirty || g.queuedWork
	return Waiting{Batch: g.applied + g.lastRead, ForDisk: forDisk || !g.set.collecting()}, true
}

// Awaited calls visit with the node of each voter that has not confirmed the proposal in flight.
// Raft does not tell who has confirmed a read, so a read awaits all other voters.
func (g *RaftGroup) Awaited(visit func(node string)) {
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		hasConfirmed := g.proposal.index != 0 && pr.Match >= g.proposal.index
		if id != g.Replica() && slices.Contains(g.voters(), id) && !hasConfirmed {
			visit(g.replicas[id])
		}
	})
}
