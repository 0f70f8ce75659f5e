package shard

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	shardpb "github.com/rookery-im/rookery/proto/rookery/shard/v1"
)

// A group of one grows to three, through snapshots of several chunks.
func TestGroupGrows(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1", "b=1", "a="+deleted, "c=2")
	for i := range 12 {
		n.write(big(fmt.Sprint("big", i)))
	}
	n.grow("b")
	n.write("b="+deleted, "d=1")
	n.grow("c")
	n.write("e=1")
	n.tick(3)
	n.want("a", "b", "c")
	for _, name := range []string{"a", "b", "c"} {
		n.clean(name)
	}
	// Now node a is not needed any more.
	n.cut["a"] = true
	n.until("another leads", func() bool { return n.leader() != nil })
	n.write("f=1")
	n.cut["a"] = false
	n.caught("a")
	n.want("a", "b", "c")
	n.crash("b", false)
	n.caught("b")
	n.want("b")
}

// A follower that is too far behind for the log loads a snapshot beside its old rows, and then
// keeps none of the old ones.
func TestFollowerBehindTheLog(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1", "b=1", "old=1")
	n.grow("b")
	n.grow("c")
	n.checkpoint("c")
	n.cut["c"] = true
	n.write("old="+deleted, "a=2", "new=1")
	n.checkpoint("a")
	n.write("a=3")
	n.cut["c"] = false
	was := n.at("c")
	version := was.version
	n.caught("c")
	if n.at("c") != was || was.version == version {
		t.Errorf("version %d, and was %d", was.version, version)
	}
	n.want("a", "b", "c")
	n.clean("c")
	n.crash("c", true)
	n.caught("c")
	n.want("c")
	n.clean("c")
}

// With the third replica down, a new leader can only commit its first entry with a follower
// that needs a snapshot. So it must send one before it has committed anything.
func TestElectedLeaderSendsSnapshot(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1")
	n.grow("b")
	n.grow("c")
	n.cut["c"] = true
	n.write("a=2", "b=1")
	n.tick(3)
	n.checkpoint("a")
	n.checkpoint("b")
	n.cut["a"], n.cut["c"] = true, false
	n.until("b leads", func() bool { return n.at("b").Leading() })
	n.write("c=1")
	n.caught("c")
	n.want("b", "c")
}

// A follower's log may reach the start of the leader's log but end in uncommitted entries. Its
// length alone does not show that it can continue from there.
func TestTailThatWasNeverCommitted(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1")
	n.grow("b")
	n.grow("c")
	n.cut["a"] = true
	if err := n.at("a").Propose(9, []byte("lost=1")); err != nil {
		t.Fatal(err)
	}
	n.settle()
	n.until("another leads", func() bool { return n.leader() != nil && n.leader() != n.at("a") })
	n.checkpoint("b")
	n.checkpoint("c")
	n.cut["a"] = false
	n.caught("a")
	n.write("a=2")
	n.caught("a")
	n.want("a", "b", "c")
}

// A deposed leader offers a snapshot to a replica that has followed the next leader beyond
// this one's log. That replica's applied index must not commit this leader's proposals.
func TestAnswerOfALaterTerm(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1")
	n.grow("b")
	n.grow("c")
	n.cut["c"] = true
	n.write("a=2")
	n.checkpoint("a")
	a := n.nodes["a"]
	n.until("a snapshot is offered", func() bool { return len(a.set.sender.transfers) > 0 })
	n.cut["b"] = true
	g, told := n.at("a"), len(a.told)
	must(g.Propose(9, []byte("lost=1")))
	n.settle()
	o := a.set.sender.transfers[0]
	must(a.set.ReceiveSnapshot("c", mustMarshal(&shardpb.SnapshotMessage{Group: 1, Replica: o.replica, Transfer: o.number, Body: &shardpb.SnapshotMessage_Response{
		Response: &shardpb.OfferResponse{Verdict: shardpb.Verdict_VERDICT_NEEDS_NOTHING, Index: g.applied + 1},
	}})))
	n.settle()
	if len(a.told) != told {
		t.Error("committed, though two of three replicas do not have it")
	}
}

// After a crash at any point of receiving a snapshot, the node has either its old rows or the
// snapshot. It catches up eventually, and leaves no garbage.
func TestCrashWhileReceiving(t *testing.T) {
	for _, behind := range []bool{false, true} {
		for _, kept := range []bool{false, true} {
			for step := 1; ; step++ {
				n := newTestCluster(t, "a", "b")
				n.write("a=1", "old=1")
				if behind {
					n.grow("b")
					n.checkpoint("b")
					n.write("c=1")
				}
				if behind { // so that the others can go on without it
					n.join("c")
					n.grow("c")
					n.cut["b"] = true
				}
				n.write("old="+deleted, "a=2", big("x"), big("y"), big("z"), big("w"))
				n.checkpoint("a")
				count, crashed := 0, false
				n.before = func(node, _ string) {
					if node != "b" || crashed {
						return
					}
					if count++; count == step {
						crashed = true
						n.crash("b", kept)
					}
				}
				if behind {
					n.cut["b"] = false
				} else if _, err := n.at("a").AddLearner("b"); err != nil {
					t.Fatal(err)
				}
				n.caught("b")
				n.before = nil
				n.write("end=1")
				n.tick(3)
				n.want("a", "b")
				n.clean("b")
				n.crash("b", kept)
				n.caught("b")
				n.want("b")
				if t.Failed() {
					t.Fatalf("behind %v, kept %v, crash at step %d", behind, kept, step)
				}
				for _, p := range n.nodes {
					p.set.Close()
				}
				if !crashed {
					if step < 8 {
						t.Errorf("only %d steps", step)
					}
					break
				}
			}
		}
	}
}

// A removed replica is notified, keeps only a tombstone, and never returns. Its node may hold a new
// replica.
func TestRemovedReplicaIsRetired(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1")
	id := n.grow("b")
	n.grow("c")
	for life := range 3 {
		if life > 0 {
			n.cut["b"] = true // and misses it
		}
		if life == 2 { // it has campaigned, in a term that no other node has seen
			g := n.at("b")
			kind, from, to, term := raftpb.MsgTimeoutNow, n.at("a").Replica(), g.Replica(), g.Term()
			must(g.Step(&raftpb.Message{Type: &kind, From: &from, To: &to, Term: &term}))
			n.settle()
			if g.Term() == term {
				t.Fatal("the replica has not campaigned")
			}
			n.tick(3 * DefaultElectionTicks)
		}
		n.remove(id)
		n.tick(3)
		n.write(fmt.Sprint("life=", life))
		n.cut["b"] = false
		n.until("b has left", func() bool { return n.at("b") == nil })
		n.clean("b")
		n.crash("b", true)
		if n.at("b") != nil {
			t.Fatal("the replica is back after a restart")
		}
		late, err := proto.Marshal(&shardpb.SnapshotMessage{Group: 1, Replica: id, Transfer: 7, Body: &shardpb.SnapshotMessage_Offer{Offer: &shardpb.Offer{
			Term: 99, Index: 99, IndexTerm: 99, First: 99, ConfState: mustMarshal(&raftpb.ConfState{Voters: []uint64{1, id}}),
		}}})
		must(err)
		must(n.nodes["b"].set.ReceiveSnapshot("a", late))
		if len(n.nodes["b"].set.receiver.transfers) != 0 {
			t.Fatal("a late offer would resurrect the replica")
		}
		n.queue = nil
		was := id
		if id = n.grow("b"); id == was {
			t.Fatal("an id is used twice")
		}
		n.write("back=1")
		n.tick(3)
		n.want("a", "b", "c")
	}
}

// A deposed leader that does not know of a replica cannot retire it.
func TestStaleLeaderRetiresNoReplica(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c", "d")
	n.write("a=1")
	n.grow("b")
	n.grow("c")
	n.cut["a"] = true
	n.until("another leads", func() bool { return n.leader() != nil })
	id := n.grow("d")
	if g := n.at("a"); !g.Leading() {
		g.role = Leading // as far as it knows; its term is what it was
	}
	n.at("a").notifyRemoved("d", id)
	letters := n.queue
	n.queue = nil
	if len(letters) == 0 {
		t.Fatal("no message was sent")
	}
	for _, l := range letters {
		must(n.nodes["d"].set.ReceiveSnapshot("a", l.payload))
	}
	n.at("a").role = Follower
	n.settle()
	if n.at("d") == nil {
		t.Error("retired by a deposed leader")
	}
}

// The leader changes in the middle of a transfer: the next one begins it again.
func TestLeaderChangesDuringTransfer(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1", big("x"), big("y"), big("z"), big("w"))
	n.grow("b")
	_, err := n.at("a").AddLearner("c")
	must(err)
	chunks := 0
	n.before = func(node, what string) {
		if node == "c" && what == "job" {
			if chunks++; chunks == 2 {
				n.before = nil
				must(n.at("a").Transfer(other(n.at("a"))))
			}
		}
	}
	n.until("b leads", func() bool { return n.at("b").Leading() })
	n.caught("c")
	n.want("b", "c")
	n.clean("a")
	n.clean("c")
}

func other(g *RaftGroup) uint64 {
	for id := range g.Replicas() {
		if id != g.Replica() && slices.Contains(g.conf.GetVoters(), id) {
			return id
		}
	}
	return 0
}

// A disk that was wiped comes back as another node with another replica.
func TestWipedDisk(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.write("a=1")
	n.grow("b")
	id := n.grow("c")
	n.nodes["c"].set.Close()
	delete(n.nodes, "c")
	n.write("b=1")
	n.join("c2")
	n.grow("c2")
	n.remove(id)
	n.write("c=1")
	n.tick(3)
	n.want("a", "b", "c2")
	if got := len(n.leader().Replicas()); got != 3 {
		t.Errorf("%d members", got)
	}
}

// A snapshot has exactly the rows at its index, even if more entries were applied since.
func TestSnapshotIsExactlyTheCheckpoint(t *testing.T) {
	n := newTestCluster(t, "a", "b")
	n.write("a=1", "b=1")
	n.grow("b")
	g := n.at("a")
	n.checkpoint("a")
	at := *g.snapshotAt
	want := n.rowsOf("a")
	n.write("a=2", "b="+deleted, "c=1")
	cut, ok := n.nodes["a"].rows.Snapshot(KeySpace{1, g.version})
	if !ok || at.Index >= g.Applied() {
		t.Fatal("no cut")
	}
	defer cut.Close()
	rows, next, err := readChunk(cut, nil)
	must(err)
	read, err := readRows(rows)
	must(err)
	got := map[string]string{}
	for _, r := range read {
		got[string(r.Key)] = string(r.Value)
	}
	if next != nil || !maps.Equal(got, want) {
		t.Errorf("cut has %v, want %v", got, want)
	}
}

// Until a replica has replayed as far as the store may be ahead, it offers no snapshot.
func TestNoSnapshotBeforeReplay(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.grow("b")
	n.grow("c")
	n.write("a=1")
	g := n.at("a")
	g.snapshotAt, g.ahead = nil, g.applied+1
	n.checkpoint("a")
	if g.snapshotAt != nil {
		t.Error("offered a snapshot that the store may be ahead of")
	}
	g.ahead = g.applied
	n.checkpoint("a")
	if g.snapshotAt == nil || g.snapshotAt.Index != g.applied {
		t.Error("no snapshot after the replay")
	}
}

func mustMarshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	must(err)
	return b
}

// A committed configuration survives a power cut on all its nodes, even if a former voter is
// permanently gone.
func TestReplicasSurviveAPowerCut(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c")
	n.grow("b")
	n.grow("c")
	n.cut["a"] = true
	n.crash("b", false)
	n.crash("c", false)
	n.until("b and c lead", func() bool { return n.leader() != nil })
	n.write("after=1")
	n.tick(3)
	n.want("b", "c")
}
