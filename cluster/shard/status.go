package shard

import (
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Status is a group as this replica sees it.
type Status struct {
	Group      uint32
	Replica    uint64
	Role       Role
	Term       uint64
	Leader     uint64 // replica id; 0 where it is not known
	LeaderNode string
	Applied    uint64
	// Changing is true during a configuration change or leadership transfer. Leader only.
	Changing bool
	Replicas []Peer // by replica id
}

// Peer is a replica of a group, this one included.
type Peer struct {
	Replica uint64
	Node    string
	Learner bool
	// In a joint configuration, Incoming is only among the new voters, and Outgoing only among the old.
	Incoming, Outgoing bool
	// Match and Next are Raft's progress indexes. Active is true if the replica responded
	// recently. Leader only.
	Match, Next uint64
	Active      bool
	// Snapshotting is true while the replica is being sent a snapshot. Leader only.
	Snapshotting bool
}

// Status returns a copy of the group's state.
func (g *RaftGroup) Status() Status {
	st := Status{
		Group: g.id, Replica: g.Replica(), Role: g.role, Term: g.term, Leader: g.leader, LeaderNode: g.LeaderNode(),
		Applied: g.applied, Changing: g.Changing(),
	}
	for _, id := range slices.Sorted(maps.Keys(g.replicas)) {
		st.Replicas = append(st.Replicas, Peer{
			Replica: id, Node: g.replicas[id], Learner: slices.Contains(g.conf.GetLearners(), id),
			Incoming: g.incoming(id), Outgoing: slices.Contains(g.conf.GetLearnersNext(), id),
		})
	}
	if g.role != Leading {
		return st
	}
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		i := slices.IndexFunc(st.Replicas, func(p Peer) bool { return p.Replica == id })
		if i < 0 {
			return
		}
		p := &st.Replicas[i]
		p.Snapshotting = g.set.sender.sending(g.id, id) != nil
		p.Match, p.Next, p.Active = pr.Match, pr.Next, g.active(id)
	})
	return st
}

// Replicas maps the group's replicas to their nodes. The caller must not modify the map; a
// configuration change replaces it.
func (g *RaftGroup) Replicas() map[uint64]string { return g.replicas }

// Learners returns the number of non-voting replicas.
func (g *RaftGroup) Learners() int { return len(g.conf.GetLearners()) }

// Changes counts the configuration changes that this replica has applied since it was opened.
func (g *RaftGroup) Changes() uint64 { return g.changes }

// LeaderNode returns the leader's node, or "" if it is unknown.
func (g *RaftGroup) LeaderNode() string {
	if g.leader == raft.None {
		return ""
	}
	node, _ := g.peers.nodeOf(g.leader)
	return node
}
