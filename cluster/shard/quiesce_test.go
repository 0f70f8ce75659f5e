package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// quiet ticks until all three are quiescent, and some more.
func (n *trio) quiet(more int) {
	n.t.Helper()
	for range 4 * DefaultElectionTicks {
		n.tick(1)
		if n.nodes[1].set.Quiescent() && n.nodes[2].set.Quiescent() && n.nodes[3].set.Quiescent() {
			n.tick(more)
			return
		}
	}
	n.t.Fatal("an idle group is not quiescent")
}

// A quiescent group never calls Raft, and sends the same messages as an active one.
func TestQuiescent(t *testing.T) {
	n := newTrio(t)
	one := n.elect(1)
	n.quiet(0)
	said := map[raftpb.MessageType]int{}
	n.filter = func(m *raftpb.Message) bool {
		said[m.GetType()]++
		return true
	}
	const beats = 100
	n.tick(beats * DefaultHeartbeatTicks)
	if len(said) != 2 || said[raftpb.MsgHeartbeat] != 2*beats || said[raftpb.MsgHeartbeatResp] != 2*beats {
		t.Errorf("sent: %v", said)
	}
	for _, m := range n.nodes[1:] {
		if !m.set.Quiescent() || m.g.Leader() != 1 || m.g.Term() != one.g.Term() {
			t.Errorf("node %d follows %d in term %d, quiescent: %v", m.id, m.g.Leader(), m.g.Term(), m.set.Quiescent())
		}
		if m != one {
			if node, _, ok := m.g.LiveLeader(); !ok || node != nodeName(1) {
				t.Errorf("node %d follows %q, %v", m.id, node, ok)
			}
		}
	}
	for _, p := range one.g.Status().Replicas {
		if !p.Active {
			t.Errorf("node %d is not active", p.Replica)
		}
	}
	n.trace.take()
	n.propose(one, 7, "a=1")
	n.settle()
	n.want(1, n.trace.take(), "apply a=1", "committed 7")
	if one.set.Quiescent() {
		t.Error("quiescent, with an entry just now")
	}
	n.quiet(0)
}

// Whenever a quiescent leader is partitioned, it steps down and another takes over as quickly as in
// an active group.
func TestQuiescentLeaderIsCutOff(t *testing.T) {
	for phase := range 3 * DefaultElectionTicks {
		n := newTrio(t)
		one := n.elect(1)
		n.quiet(phase)
		n.cut[1] = true
		led, deposed := 0, 0
		for tick := 1; tick <= 3*DefaultElectionTicks; tick++ {
			n.tick(1)
			if led == 0 && (n.nodes[2].g.Leading() || n.nodes[3].g.Leading()) {
				led = tick
			}
			if deposed == 0 && !one.g.Leading() {
				deposed = tick
			}
		}
		if led == 0 || led > DefaultElectionTicks+1 || deposed == 0 || deposed > 2*DefaultElectionTicks {
			t.Errorf("phase %d: others lead after %d ticks, and the leader steps down after %d", phase, led, deposed)
		}
		n.cut[1] = false
		n.quiet(0)
		n.same()
		for _, id := range []uint64{1, 2, 3} {
			if !n.nodes[id].g.clock.quiescent {
				t.Errorf("phase %d: %d is not quiescent", phase, id)
			}
		}
	}
}

// Lost messages, a follower that was unreachable and one that restarts cause no election, and the
// group becomes quiescent again.
func TestQuiescentGroupKeepsItsLeader(t *testing.T) {
	for name, trouble := range map[string]func(n *trio){
		"a beat is lost": func(n *trio) {
			n.filter = func(*raftpb.Message) bool { return false }
			n.tick(DefaultHeartbeatTicks)
		},
		"answers are lost": func(n *trio) {
			n.filter = func(m *raftpb.Message) bool { return m.GetFrom() != 2 }
			n.tick(3 * DefaultElectionTicks)
		},
		"a follower is away": func(n *trio) {
			n.cut[2] = true
			n.tick(10 * DefaultElectionTicks)
		},
		"a follower starts anew": func(n *trio) {
			two := n.nodes[2]
			two.set.Close()
			two.log = two.log.crash(0)
			two.store = two.store.crash()
			two.m.store = two.store
			n.start(two)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for phase := range DefaultElectionTicks {
				n := newTrio(t)
				one := n.elect(1)
				term := one.g.Term()
				n.quiet(phase)
				trouble(n)
				n.filter, n.cut[2] = nil, false
				n.tick(3 * DefaultElectionTicks)
				n.quiet(0)
				if !one.g.Leading() || one.g.Term() != term {
					t.Errorf("phase %d: node 1 is %v in term %d, after %d", phase, one.g.Role(), one.g.Term(), term)
				}
			}
		})
	}
}

// A node whose disk hangs stops responding, even for its quiescent groups, so that another
// node can take over.
func TestQuiescentLeaderWithoutDisk(t *testing.T) {
	n := newTrio(t)
	n.elect(1)
	n.quiet(0)
	n.nodes[1].set.syncing = true // for another group
	n.tick(2 * DefaultElectionTicks)
	if !n.nodes[2].g.Leading() && !n.nodes[3].g.Leading() {
		t.Error("no node has taken over")
	}
	n.nodes[1].set.syncing = false
}
