package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/cluster/placement/balance"
)

// step takes the group one step towards the wanted nodes, as its leader's node does.
func (n *testCluster) step(wanted []string) balance.Kind {
	g := n.leader()
	if g == nil {
		return balance.Wait
	}
	// What is refused is tried again.
	alive := func(node string) bool { return !n.cut[node] && n.nodes[node] != nil }
	s, _ := g.Rebalance(wanted, alive, func(string) balance.Handicap { return 0 })
	return s.Kind
}

func (n *testCluster) moved(wanted ...string) {
	n.t.Helper()
	n.until(fmt.Sprint("moved to ", wanted), func() bool { return n.step(wanted) == balance.Done })
	for name := range n.nodes {
		n.until(name+" knows", func() bool { return (n.at(name) != nil) == slices.Contains(wanted, name) })
	}
	if at := n.leader().LeaderNode(); at != wanted[0] {
		n.t.Errorf("led by %s, wanted %v", at, wanted)
	}
}

// A group moves from one node to three, to other nodes, and back, without
// pausing writes.
func TestGroupMoves(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c", "d", "e")
	n.write("a=1", big("x"))
	for i, wanted := range [][]string{{"a", "b", "c"}, {"b", "a", "d"}, {"e", "c", "d"}, {"a", "b", "c"}, {"c"}, {"d", "e", "a"}} {
		n.write(fmt.Sprint("life=", i), fmt.Sprintf("only%d=1", i), fmt.Sprintf("only%d=%s", i-1, deleted))
		n.moved(wanted...)
		n.write(fmt.Sprint("then=", i))
		n.tick(3)
		n.want(wanted...)
		for name := range n.nodes {
			n.clean(name)
		}
	}
}

// The same while nodes crash, are partitioned and return, one at a time. Nothing acknowledged is
// lost, and all replicas end with the same rows.
func TestGroupMovesThroughCrashes(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e"}
	for seed := range uint64(25) {
		random := rand.New(rand.NewPCG(seed, 3))
		n := newTestCluster(t, names...)
		n.write("a=1", big("x"), big("y"))
		n.moved("a", "b", "c")
		for i := range 12 {
			name := names[random.IntN(len(names))]
			wanted := slices.Clone(names)
			random.Shuffle(len(wanted), func(i, j int) { wanted[i], wanted[j] = wanted[j], wanted[i] })
			wanted = wanted[:3]
			switch random.IntN(3) {
			case 0:
				n.cut[name] = true
			case 1:
				n.crash(name, random.IntN(2) == 0)
			case 2:
				fuse := 1 + random.IntN(40)
				n.before = func(node, _ string) {
					if fuse--; fuse == 0 {
						n.before = nil
						n.crash(node, random.IntN(2) == 0)
					}
				}
			}
			for range 5 + random.IntN(60) {
				n.step(wanted)
				n.tick(1)
			}
			clear(n.cut)
			n.before = nil
			n.write(fmt.Sprintf("k%d=%d", random.IntN(4), i))
			if random.IntN(3) == 0 {
				n.checkpoint(names[random.IntN(len(names))])
			}
		}
		n.moved("c", "d", "e")
		for _, name := range []string{"c", "d", "e"} {
			n.caught(name)
		}
		n.want("c", "d", "e")
		for _, p := range n.nodes {
			n.clean(p.name)
			p.set.Close()
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// moveUntil delivers the first messages of a move, and reports whether they were all of them.
func (n *testCluster) moveUntil(wanted []string, messages int) (finished bool) {
	n.divert = func(envelope) bool { messages--; return messages < 0 }
	n.until("the move ends or is interrupted", func() bool {
		finished = n.step(wanted) == balance.Done
		return finished || messages < 0
	})
	n.divert = nil
	return finished
}

// The leader is lost when only b has heard that d is a voter, and only d has the newest entry. So b
// needs the vote of d, which refuses a shorter log, and d does not campaign as long as it is a learner.
func TestPromotedLearnerWithTheLongestLog(t *testing.T) {
	n := newTestCluster(t, "a", "b", "c", "d")
	n.write("before=1")
	n.grow("b")
	n.grow("c")
	learner, err := n.at("a").AddLearner("d")
	must(err)
	n.caught("d")
	n.cut["c"] = true

	promotion := n.at("a").Applied() + 1
	n.divert = func(l envelope) bool {
		entries := l.message.GetEntries()
		hasLaterEntry := len(entries) > 0 && entries[len(entries)-1].GetIndex() > promotion
		return l.to == "b" && hasLaterEntry || l.to == "d" && l.message.GetCommit() >= promotion
	}
	must(n.at("a").Promote(learner))
	must(n.nodes["a"].set.Round())
	must(n.at("a").Propose(1, []byte("newest=1")))
	n.until("b applies the promotion", func() bool { return n.at("b").votes(learner) })
	if n.at("d").votes(learner) {
		t.Fatal("d has applied its promotion")
	}

	n.divert, n.cut = nil, map[string]bool{"a": true}
	n.write("after=1")
	n.want("b", "c", "d")
}
