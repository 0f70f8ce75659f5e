package shard

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/placement/balance"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// on returns a cluster of the nodes a to d, with voters on the first of them.
func on(t *testing.T, voters string) *testCluster {
	n := newTestCluster(t, "a", "b", "c", "d")
	n.write("before=1")
	for _, name := range strings.Split(voters, "")[1:] {
		n.grow(name)
	}
	return n
}

// leaveOnly cuts off all other nodes.
func (n *testCluster) leaveOnly(names string) {
	for name := range n.nodes {
		n.cut[name] = !strings.Contains(names, name)
	}
}

// commits reports whether a new entry is committed within twenty election timeouts.
func (n *testCluster) commits() bool {
	const row = "after=1"
	for range 20 * DefaultElectionTicks {
		if g := n.leader(); g != nil && g.Propose(1, []byte(row)) == nil {
			if n.settle(); n.seen[g.Applied()] == row {
				return true
			}
		}
		n.tick(1)
	}
	return false
}

// After each message of a move in turn, only a majority of the old voters and of the new is left, and
// must commit again. Replicas apply a change at different times, which package balance cannot see.
func TestBothMajoritiesSufficeAtEveryMoment(t *testing.T) {
	for _, story := range []struct{ name, from, off, to, majorities string }{
		{"replace", "abc", "", "abd", "ab acd bcd"},
		{"replace a dead voter", "abc", "c", "abd", "ab acd bcd"},
		{"replace the leader", "abc", "", "dbc", "bc abd acd"},
		{"grow", "a", "", "abc", "ab ac"},
		{"shrink", "abc", "", "a", "ab ac"},
	} {
		t.Run(story.name, func(t *testing.T) {
			for messages, finished := 0, false; !finished; messages++ {
				for i, left := range strings.Fields(story.majorities) {
					n := on(t, story.from)
					if story.off != "" {
						n.cut[story.off] = true
						n.tick(2 * DefaultElectionTicks)
					}
					finished = n.moveUntil(strings.Split(story.to, ""), messages)

					// A replica's state lasts for several messages, so the kinds of restart can take turns.
					restart := []string{"none", "from the log", "from a checkpoint"}[(messages+i)%3]
					n.leaveOnly("")
					for name := range strings.SplitSeq(left, "") {
						if restart == "from a checkpoint" {
							n.checkpoint(name)
						}
						if restart != "none" {
							n.crash(name, true)
						}
					}
					if n.leaveOnly(left); !n.commits() {
						t.Fatalf("%s cannot commit after %d messages (restart: %s)", left, messages, restart)
					}
					n.want(n.leader().LeaderNode())
				}
			}
		})
	}
}

// The same while the leader writes and messages are lost, so that the replicas differ in what they have and have applied.
func TestBothMajoritiesSufficeAfterLosses(t *testing.T) {
	count := uint64(90)
	if os.Getenv("ROOKERY_TORTURE") == "1" {
		count = 3000
	}
	for _, seed := range seedtest.Seeds(t, count) {
		random := rand.New(rand.NewPCG(seed, 5))
		n, _ := swapping(t)
		messages := random.IntN(60)
		n.divert = func(envelope) bool { messages--; return messages < 0 || random.IntN(4) == 0 }
		for i := 0; messages >= 0; i++ {
			if g := n.leader(); g != nil {
				_ = g.Propose(1, fmt.Append(nil, "k=", i)) // what is refused does not matter
			}
			n.step([]string{"a", "b", "d"})
			n.tick(1)
		}
		n.divert = nil
		left := []string{"ab", "acd", "bcd"}[seed%3]
		for name := range strings.SplitSeq(left, "") {
			if random.IntN(3) == 0 {
				n.crash(name, true)
			}
		}
		if n.leaveOnly(left); !n.commits() {
			t.Fatalf("seed %d: %s cannot commit", seed, left)
		}
	}
}

// swapping returns a group whose leader a has proposed that d replaces c.
func swapping(t *testing.T) (n *testCluster, enter uint64) {
	n = on(t, "abc")
	d, err := n.at("a").AddLearner("d")
	must(err)
	n.caught("d")
	must(n.at("a").SetVoters([]uint64{n.at("a").Replica(), n.at("b").Replica(), d}))
	return n, n.at("a").Applied() + 1
}

// holdBack drops the entries after an index.
func holdBack(index uint64) func(envelope) bool {
	return func(l envelope) bool {
		entries := l.message.GetEntries()
		return len(entries) > 0 && entries[len(entries)-1].GetIndex() > index
	}
}

// The leader is lost when only c has heard that it no longer votes, and only c has the newest entry.
// So b and d need the vote of c, which refuses a shorter log, and does not campaign as a learner.
func TestDemotedVoterWithTheLongestLog(t *testing.T) {
	n, enter := swapping(t)
	leave := enter + 1
	n.divert = func(l envelope) bool { return l.to != "c" && l.message.GetCommit() >= leave }
	n.until("c learns", func() bool { return n.at("c").Applied() == leave })
	must(n.at("a").Propose(1, []byte("newest=1")))
	n.settle()
	if !n.at("b").joint() || !n.at("d").joint() {
		t.Fatal("b or d has left the joint configuration")
	}

	n.divert = nil
	if n.leaveOnly("bcd"); !n.commits() {
		t.Fatal("no leader")
	}
}

// The status counts both lists of voters, so every replica must say who is in only one of them.
func TestStatusOfAJointConfiguration(t *testing.T) {
	n, enter := swapping(t)
	n.divert = holdBack(enter)
	n.until("b is in the joint configuration", func() bool { return n.at("b").joint() })
	for _, name := range []string{"a", "b"} {
		for _, p := range n.at(name).Status().Replicas {
			if p.Learner || p.Incoming != (p.Node == "d") || p.Outgoing != (p.Node == "c") {
				t.Errorf("%s says %+v", name, p)
			}
		}
	}

	n.divert = nil
	n.until("the swap ends", func() bool { return !n.at("a").joint() })
	for _, p := range n.at("a").Status().Replicas {
		if p.Learner != (p.Node == "c") || p.Incoming || p.Outgoing {
			t.Errorf("afterwards a says %+v", p)
		}
	}
}

// A leader must not become quiescent in a joint configuration, because its heartbeats would miss the
// outgoing voter. It needs both majorities to confirm a read, and to stay the leader.
func TestJointConfigurationLasts(t *testing.T) {
	n, enter := swapping(t)
	n.divert = holdBack(enter)
	n.until("a is in the joint configuration", func() bool { return n.at("a").joint() })
	leader := n.at("a")
	for range 3 * DefaultElectionTicks {
		if n.tick(1); !leader.Leading() || leader.clock.quiescent {
			t.Fatalf("a is %v, quiescent %v", leader.Role(), leader.clock.quiescent)
		}
	}

	n.leaveOnly("ad") // a majority of the new voters only
	must(leader.Read(1))
	if n.settle(); leader.pendingReads() != 1 {
		t.Error("a confirms a read without a majority of the old voters")
	}
	if n.tick(2 * DefaultElectionTicks); leader.Leading() {
		t.Error("a still leads")
	}
}

// A replica on its way out wins an election. It ends the joint configuration, and steps down.
func TestOutgoingVoterLeads(t *testing.T) {
	n, enter := swapping(t)
	n.divert = holdBack(enter)
	n.until("c is in the joint configuration", func() bool { return n.at("c").joint() })
	n.leaveOnly("bcd")
	n.divert = func(l envelope) bool { return l.from != "c" && strings.HasSuffix(l.message.GetType().String(), "Vote") }
	n.until("c ends it", func() bool { return !n.at("c").joint() })
	if n.divert = nil; n.at("c").Leading() || !n.commits() {
		t.Fatal("c still leads, or nobody does")
	}
	clear(n.cut)
	n.moved("a", "b", "d")
}

// A move that is called back halfway needs no copy: the old voter is a learner, and votes again.
func TestMoveIsCalledBack(t *testing.T) {
	n, enter := swapping(t)
	n.divert = holdBack(enter)
	n.settle()
	c := n.at("c").Replica()
	if kind := n.step([]string{"c", "b", "a"}); kind != balance.Wait || !n.at("a").joint() {
		t.Fatalf("%v in a joint configuration", kind)
	}
	n.divert = nil
	if n.moved("c", "b", "a"); n.at("c").Replica() != c {
		t.Error("c got a new replica")
	}
}

// A replica that is far behind gets a snapshot from inside the joint configuration, which cannot end without it.
func TestSnapshotOfAJointConfiguration(t *testing.T) {
	n := on(t, "abc")
	n.cut["c"] = true
	d, err := n.at("a").AddLearner("d")
	must(err)
	n.caught("d")
	n.write(big("x"), big("y"))
	n.divert = holdBack(n.at("a").Applied() + 1)
	must(n.at("a").SetVoters([]uint64{n.at("a").Replica(), n.at("b").Replica(), d}))
	n.settle()
	n.checkpoint("a")
	n.checkpoint("a")
	version := n.at("c").version

	n.divert = nil
	n.leaveOnly("acd")
	if !n.at("a").joint() || !n.commits() {
		t.Fatal("not joint, or no commit")
	}
	if n.at("c").version == version {
		t.Error("c got no snapshot")
	}
	n.until("it ends", func() bool { return !slices.Contains(n.at("c").voters(), n.at("c").Replica()) })
	n.want("a", "c", "d")
}
