package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// untilElected disconnects node 1, and ticks the others until one leads.
func (n *trio) untilElected(limit int) (ticks int, leader *member) {
	n.t.Helper()
	for ticks = 0; ticks < limit; ticks++ {
		for _, m := range n.nodes[2:] {
			if m.g.Leading() {
				return ticks, m
			}
		}
		for _, m := range n.nodes[1:] {
			if !n.cut[m.id] {
				m.set.Tick()
			}
		}
		n.settle()
	}
	n.t.Fatalf("no leader after %d ticks", limit)
	return 0, nil
}

// Whatever Raft's random timeouts are, the first survivor campaigns no later than its rank
// allows.
func TestLeaderIsReplacedInTime(t *testing.T) {
	for range 20 {
		n := newTrio(t)
		n.elect(1)
		n.tick(5)
		n.cut[1] = true
		if ticks, _ := n.untilElected(40); ticks > DefaultElectionTicks+1 {
			t.Errorf("elected after %d ticks", ticks)
		}
	}
}

// If the first-ranked voter's log is behind, the second campaigns soon after.
func TestSecondRankCampaigns(t *testing.T) {
	n := newTrio(t)
	one := n.elect(1)
	n.filter = func(m *raftpb.Message) bool { return m.GetTo() != 2 || m.GetType() != raftpb.MsgApp }
	n.propose(one, 7, "a=1")
	n.settle()
	n.filter = nil
	n.cut[1] = true
	ticks, leader := n.untilElected(40)
	if ticks > DefaultElectionTicks+1+staggerTicks || leader.id != 3 {
		t.Errorf("node %d is elected after %d ticks", leader.id, ticks)
	}
}

// Two replicas that campaign at once get one vote each. That costs one retry, without jitter.
func TestSplitVoteIsSoonOver(t *testing.T) {
	n := newTrio(t)
	n.elect(1)
	n.cut[1] = true
	for range DefaultElectionTicks {
		for _, m := range n.nodes[2:] {
			m.set.Tick()
		}
	}
	for _, m := range n.nodes[2:] {
		if err := m.g.Campaign(); err != nil {
			t.Fatal(err)
		}
	}
	n.settle()
	term := n.nodes[2].g.Term()
	if n.nodes[2].g.Leader() != 0 || n.nodes[3].g.Leader() != 0 {
		t.Fatal("the vote was not split")
	}
	ticks, leader := n.untilElected(40)
	if ticks > retryTicks || leader.id != 2 || leader.g.Term() != term+1 {
		t.Errorf("node %d is elected after %d ticks, in term %d after %d", leader.id, ticks, leader.g.Term(), term)
	}
}

// An election that takes longer than the retry interval must not be restarted forever.
func TestSlowElectionEnds(t *testing.T) {
	n := newTrio(t)
	n.elect(1)
	n.cut[1] = true
	const late = retryTicks + 1 // so that a round trip takes longer than two retries
	var kept []*raftpb.Message
	n.filter = func(m *raftpb.Message) bool { kept = append(kept, m); return false }
	for tick := 0; ; tick++ {
		if n.nodes[2].g.Leading() || n.nodes[3].g.Leading() {
			return
		}
		if tick == 40*DefaultElectionTicks {
			t.Fatal("the election never ends")
		}
		if tick%late == 0 {
			n.queue, kept = kept, nil
			filter := n.filter
			n.filter = nil
			n.deliver()
			n.filter = filter
		}
		for _, m := range n.nodes[2:] {
			m.set.Tick()
		}
		n.settle()
	}
}

// deliver delivers the queued messages, but not the responses to them.
func (n *trio) deliver() {
	queue := n.queue
	n.queue = nil
	for _, m := range queue {
		if !n.cut[m.GetFrom()] && !n.cut[m.GetTo()] {
			_ = n.nodes[m.GetTo()].g.Step(m)
		}
	}
}

// Two replicas that compute the same rank stop colliding, because their jitter differs.
func TestJitterDiffers(t *testing.T) {
	same := 0
	for term := range uint64(1000) {
		if jitter(1, term, DefaultElectionTicks) == jitter(2, term, DefaultElectionTicks) {
			same++
		}
	}
	if same > 300 {
		t.Errorf("%d of 1000 draws are the same", same)
	}
}

// A process that is known to be gone is not waited for.
func TestForgottenLeaderIsReplacedAtOnce(t *testing.T) {
	n := newTrio(t)
	n.elect(1)
	n.tick(5)
	n.cut[1] = true
	for _, m := range n.nodes[2:] {
		m.set.ForgetLeader(nodeName(1))
	}
	if ticks, leader := n.untilElected(40); ticks > 1 || leader.id != 2 {
		t.Errorf("node %d is elected after %d ticks", leader.id, ticks)
	}
}

// One replica's evidence does not depose a leader that the other still receives.
func TestEvidenceOfOneIsNotEnough(t *testing.T) {
	for _, of := range []uint64{2, 3} {
		n := newTrio(t)
		one := n.elect(1)
		term := one.g.Term()
		n.tick(3)
		m := n.nodes[of]
		m.set.ForgetLeader(nodeName(1))
		n.tick(4 * DefaultElectionTicks)
		if !one.g.Leading() || one.g.Term() != term || m.g.Leader() != 1 {
			t.Errorf("node %d forgot the leader of term %d: it is %v in term %d now", of, term, one.g.Role(), one.g.Term())
		}
		if tries := m.g.election.tries; tries != 0 {
			t.Errorf("node %d still counts %d tries", of, tries)
		}
	}
}

// If the leader's next message arrives in the same round, the leader is not forgotten.
func TestHeartbeatAfterEvidence(t *testing.T) {
	n := newTrio(t)
	one := n.elect(1)
	n.tick(3)
	two := n.nodes[2]
	two.set.ForgetLeader(nodeName(1))
	n.step(two, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(one.g.Term())})
	n.settle()
	if two.g.Leader() != 1 || two.g.election != (electionTimer{last: 1}) {
		t.Errorf("node 2 follows %d, %+v", two.g.Leader(), two.g.election)
	}
}

// Leadership is not handed over to a process that is gone: proposals would be
// refused for an election timeout.
func TestTransferToDeadNode(t *testing.T) {
	n := newTrio(t)
	one := n.elect(1)
	n.cut[2] = true
	if err := one.g.Transfer(2); err != nil {
		t.Fatal(err)
	}
	n.settle()
	one.set.ForgetLeader("node-9")
	if len(one.set.gone) > 0 {
		t.Error("a node without replicas is remembered, as each gateway that ever stopped would be")
	}
	if !one.g.Changing() {
		t.Error("the evidence was about another node")
	}
	one.set.ForgetLeader(nodeName(2))
	for _, p := range one.g.Status().Replicas {
		if p.Active != (p.Replica != 2) {
			t.Errorf("member %+v", p)
		}
	}
	n.propose(one, 7, "a=1")
	n.settle()
	n.want(1, n.trace.take(), "apply a=1", "committed 7")

	// The node counts as alive again as soon as it sends a message.
	answer := &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(one.g.Term())}
	if err := one.set.Step(nodeName(2), 1, answer); err != nil {
		t.Fatal(err)
	}
	for _, p := range one.g.Status().Replicas {
		if !p.Active {
			t.Errorf("member %+v", p)
		}
	}
}

// Even if both followers' evidence was wrong, there is a leader again after at most one election.
func TestWrongEvidence(t *testing.T) {
	n := newTrio(t)
	n.elect(1)
	n.tick(3)
	for _, m := range n.nodes[2:] {
		m.set.ForgetLeader(nodeName(1))
	}
	n.tick(DefaultHeartbeatTicks + retryTicks)
	leading := 0
	for _, m := range n.nodes[1:] {
		if m.g.Leading() {
			leading++
		}
	}
	if leading != 1 {
		t.Errorf("%d lead", leading)
	}
}

// A follower reports a leader only if it receives from that leader, and the leader has started to
// commit.
func TestLiveLeader(t *testing.T) {
	n := newTrio(t)
	one := n.elect(1)
	n.tick(3)
	two := n.nodes[2]
	if node, term, ok := two.g.LiveLeader(); !ok || node != nodeName(1) || term != one.g.Term() {
		t.Errorf("node 2 follows %q in term %d, %v", node, term, ok)
	}
	if _, _, ok := one.g.LiveLeader(); ok {
		t.Error("the leader follows itself")
	}
	n.cut[1] = true
	for range 2 * DefaultHeartbeatTicks {
		two.set.Tick()
	}
	if _, _, ok := two.g.LiveLeader(); ok {
		t.Error("node 2 reports a leader from which it receives nothing")
	}
}

// A host that has run out of session numbers needs a later term, whoever leads in it. Its users must not wait for an election timeout.
func TestEndTerm(t *testing.T) {
	n := newTrio(t)
	one := n.elect(1)
	term := one.g.Term()
	if err := one.g.EndTerm(); err != nil {
		t.Fatal(err)
	}
	n.settle()
	for _, m := range n.nodes[1:] {
		if m.g.Term() <= term || m.g.Leader() == 0 {
			t.Errorf("node %d has the leader %d in term %d, after term %d", m.id, m.g.Leader(), m.g.Term(), term)
		}
	}
}
