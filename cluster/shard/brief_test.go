package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func (n *trio) sendBrief(from uint64, node string, m *raftpb.Message) {
	for to := uint64(1); to <= 3; to++ {
		if nodeName(to) == node {
			addressed := &raftpb.Message{Type: m.GetType().Enum(), From: &from, To: &to}
			n.queue, n.encoded[addressed] = append(n.queue, addressed), appendMessage(nil, 1, m)
		}
	}
}

// An idle group's heartbeats and responses are all brief.
func TestQuiescentHeartbeatsAreBrief(t *testing.T) {
	n := newTrio(t)
	n.elect(1)
	n.quiet(3 * DefaultHeartbeatTicks)

	n.tick(DefaultHeartbeatTicks)
	clear(n.encoded)
	n.tick(DefaultHeartbeatTicks)
	if len(n.encoded) != 4 {
		t.Errorf("%d of 2 heartbeats and 2 responses are brief", len(n.encoded))
	}
}

// A restart forgets the last commit index, which a brief heartbeat does not bring back.
func TestRestartedFollowerGetsAFullHeartbeat(t *testing.T) {
	n := newTrio(t)
	n.propose(n.elect(1), 7, "a=1")
	n.quiet(2 * DefaultHeartbeatTicks)

	two := n.nodes[2]
	two.set.Close()
	two.log, two.store = two.log.crash(0), two.store.crash()
	two.m.store = two.store
	n.start(two)
	n.trace.take()
	n.tick(2 * DefaultHeartbeatTicks)
	n.want(2, n.trace.take(), "apply a=1")
}

// A learner becomes quiescent too. It could never be promoted if its brief responses did not count.
func TestQuiescentLearnerStaysActive(t *testing.T) {
	n := newTestCluster(t, "a")
	n.write("k=1")
	n.join("b")
	learner, err := n.leader().AddLearner("b")
	must(err)
	n.until("the learner is quiescent", func() bool { return n.at("b") != nil && n.at("b").clock.quiescent })
	n.tick(2 * DefaultElectionTicks)
	if err := n.leader().Promote(learner); err != nil {
		t.Error(err)
	}
}
