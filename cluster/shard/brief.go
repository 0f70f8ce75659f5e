package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/rookery-im/rookery/internal/feature"
)

// A brief heartbeat or response has only its group and term: 3 bytes instead of about 30. The two
// nodes imply the replicas, and it has no commit index.
//
// A quiescent follower responds briefly, which shows that it has applied all that is committed. Its
// quiescent leader is then brief too. A follower that has woken or restarted takes a brief heartbeat
// like any other, but responds in full, and so gets the commit index with the next one.

func isBrief(m *raftpb.Message) bool { return m.GetTo() == 0 && isIdleHeartbeat(m) }

// mayBeBrief reports whether this quiescent replica may be brief with another.
func (g *RaftGroup) mayBeBrief(to uint64) bool {
	if g.role == Follower {
		return g.set.config.Level() >= feature.BriefHeartbeats
	}
	return slices.Contains(g.quiescentFollowers, to)
}

func (g *RaftGroup) sendBrief(kind raftpb.MessageType, to uint64) {
	if node, ok := g.nodeOf(to); ok {
		g.set.config.Send(node, g.id, []*raftpb.Message{{Type: &kind, Term: new(g.term)}})
	}
}

// stepBrief completes a brief message and handles it. One that is refused makes the leader miss
// responses, which ends its quiescence.
func (g *RaftGroup) stepBrief(node string, m *raftpb.Message) error {
	from, known := g.replicaOn(node)
	if !known || m.GetTerm() != g.term {
		return fmt.Errorf("%w: group %d has none of term %d on %s", ErrNoReplica, g.id, m.GetTerm(), node)
	}

	err := g.Step(&raftpb.Message{Type: m.GetType().Enum(), From: &from, To: new(g.Replica()), Term: new(g.term)})
	if g.quiescent && g.role == Leading {
		g.quiescentFollowers = append(g.quiescentFollowers, from) // handleHeartbeat has removed it
	}
	return err
}
