package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// holdSyncs keeps a node's syncs from running until the result is called.
func (m *member) holdSyncs() (release func()) {
	var held func()
	m.set.config.Offload = func(_ Work, run func()) { held = run }
	return func() {
		m.set.config.Offload = nil
		held()
	}
}

// A follower gets an entry while the leader syncs it. It is committed only when two disks have it,
// whichever is first.
func TestLeaderReplicatesWhileItSyncs(t *testing.T) {
	for first := range 2 {
		n := newTrio(t)
		one := n.elect(1)
		n.cut[3] = true
		release := []func(){one.holdSyncs(), n.nodes[2].holdSyncs()}
		n.propose(one, 7, "a=1")
		n.settle()
		if !one.set.syncing || !n.nodes[2].set.syncing {
			t.Fatal("the two syncs do not run at the same time")
		}

		release[first]()
		n.settle()
		n.want(1, n.trace.take())
		release[1-first]()
		n.settle()
		n.want(1, n.trace.take(), "apply a=1", "committed 7")
	}
}

// A group that is not in the running sync goes on. What it writes waits for a sync of its own.
func TestOtherGroupsGoOnDuringASync(t *testing.T) {
	n := newSyncing(t)
	other := n.set.RaftGroup(2)
	must(other.Read(2))
	n.round()
	must(other.Propose(3, []byte("b=1")))
	n.round()
	n.want("append 1", "2: confirmed 2")

	n.set.config.Offload = func(Work, func()) {}
	close(n.log.gate)
	(<-n.posted)()
	n.round()
	n.want("sync", "apply a=1", "committed 1", "append 1")
}

// An entry takes one message to each follower and one back. A heartbeat then brings the commit
// index, and finds the follower that has missed the entry.
func TestCommitIsAnnouncedByTheNextHeartbeat(t *testing.T) {
	n := newTrio(t)
	n.mayLag = true
	one := n.elect(1)
	n.cut[3] = true
	messages := 0
	n.filter = func(*raftpb.Message) bool { messages++; return true }
	n.propose(one, 7, "a=1")
	n.settle()
	n.want(1, n.trace.take(), "apply a=1", "committed 7")
	if messages != 2 {
		t.Errorf("%d messages passed between the leader and a follower", messages)
	}

	n.cut[3] = false
	n.tick(DefaultHeartbeatTicks)
	trace := n.trace.take()
	n.want(2, trace, "apply a=1")
	n.want(3, trace, "apply a=1")
}

// A group can wait for another group's sync and then for its own. Together they may outlast an
// election timeout, although the disks still work.
func TestTwoSlowSyncsCauseNoElection(t *testing.T) {
	for _, slow := range [][]int{{1}, {2, 3}} {
		for phase := range DefaultElectionTicks {
			n := newTrio(t)
			one := n.elect(1)
			n.tick(phase)
			for _, id := range slow {
				s := n.nodes[id].set
				s.syncing, s.syncTicks = true, 0 // for another group
			}
			n.propose(one, 7, "a=1")
			n.tick(DefaultElectionTicks - 2)

			var held []func()
			for _, id := range slow {
				held = append(held, n.nodes[id].holdSyncs())
				n.nodes[id].set.synced <- syncResult{}
			}
			n.tick(DefaultElectionTicks - 2)
			for _, release := range held {
				release()
			}
			n.settle()
			n.want(1, n.trace.take(), "apply a=1", "committed 7")
		}
	}
}
