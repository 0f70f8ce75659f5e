package shard

import (
	"errors"
	"testing"
	"testing/synctest"

	"go.etcd.io/raft/v3"

	"github.com/rookery-im/rookery/persistence/raftlog/faultdisk"
)

// lag makes node c need entries that the leader has only on its disk.
func (n *diskCluster) lag() {
	n.cut["c"] = true
	n.write(big("x"), big("y"))
	n.cut["c"] = false
}

func (n *diskCluster) holdReads(name string) (release func()) {
	open := n.disks[name].HoldReads()
	n.t.Cleanup(open)
	return func() { open(); synctest.Wait() }
}

// commits checks that node a commits a write while a node's disk holds one read.
func (n *diskCluster) commits(held string) {
	n.t.Helper()
	n.until("a read waits", func() bool { return n.disks[held].HeldReads() > 0 })
	n.tick(3 * DefaultElectionTicks)
	told := len(n.nodes["a"].told)
	n.write("during=1")
	if got, reads := len(n.nodes["a"].told)-told, n.disks[held].HeldReads(); got != 1 || reads != 1 {
		n.t.Fatalf("%d commits while %d reads wait", got, reads)
	}
}

// Only the lagging follower waits for the leader's disk. The read's file may even be removed
// meanwhile, which is not damage.
func TestReadForAFollowerLeavesTheLoop(t *testing.T) {
	for _, erased := range []bool{false, true} {
		onDisks(t, func(t *testing.T, n *diskCluster) {
			n.lag()
			version, release := n.at("c").version, n.holdReads("a")
			n.commits("a")
			if erased {
				must(n.erase())
			}
			release()
			n.caught("c")
			n.want("a", "b", "c")
			if snapshot := n.at("c").version != version; snapshot != erased {
				t.Errorf("erased %v, snapshot %v", erased, snapshot)
			}
		})
	}
}

// A replica whose replay waits for the disk still counts for the quorum. It does not campaign,
// because the unread entries may change the voters.
func TestReplayLeavesTheLoop(t *testing.T) {
	onDisks(t, func(t *testing.T, n *diskCluster) {
		n.write(big("x"), "y=1")
		n.checkpoint("b")
		n.write(big("x"), "y=2")
		n.crash("b", true)
		release := n.holdReads("b")
		n.cut["c"] = true
		n.commits("b")
		must(n.at("b").Campaign())
		if state := n.at("b").node.BasicStatus().RaftState; state != raft.StateFollower {
			t.Errorf("b is %v", state)
		}
		release()
		n.caught("b")
		n.want("a", "b")
	})
}

// Erase reads the entries that it copies, and appends do not wait for that.
func TestEraseReadsBesideTheLoop(t *testing.T) {
	onDisks(t, func(t *testing.T, n *diskCluster) {
		n.write(big("x"))
		before, err := n.logs["a"].Rotate(t.Context())
		must(err)
		release, erased := n.holdReads("a"), make(chan error, 1)
		go func() { erased <- n.logs["a"].Erase(before) }()
		synctest.Wait()
		n.commits("a")
		release()
		must(<-erased)
		n.crash("a", true)
		n.caught("a")
		n.want("a")
	})
}

// Raft would panic on a failed read. Instead the Set stops until the log is repaired.
func TestFailedReadBreaksTheLog(t *testing.T) {
	onDisks(t, func(t *testing.T, n *diskCluster) {
		n.lag()
		release := n.holdReads("a")
		n.commits("a")
		n.disks["a"].SetFault(func(faultdisk.Op, string) error { return errDisk })
		release()
		if err := n.nodes["a"].set.Round(); !errors.Is(err, ErrLog) {
			t.Fatalf("Round returned %v", err)
		}
		n.disks["a"].SetFault(nil)
		must(n.logs["a"].Repair())
		must(n.nodes["a"].set.Resume())
		n.caught("c")
		n.want("c")
	})
}
