package balance

import (
	"slices"
	"strings"
	"testing"
)

const fourNodes = "abcd"

// everyMove calls f for each group on four nodes and each list of wanted nodes, if the group has one or
// three voters and a single swap can take it there. Its states include all that an abandoned move leaves.
func everyMove(f func(g RaftGroup, before, wanted []string)) {
	for g := range everyGroup(fourNodes) {
		before := votersOf(g)
		for _, wanted := range [][]string{{"a", "b", "c"}, {"a"}} {
			kept := count(wanted, before)
			replaces := len(before) == 3 && len(wanted) == 3 && kept == 2
			resizes := len(before)*len(wanted) == 3 && kept == 1
			if replaces || resizes {
				f(g, before, wanted)
			}
		}
	}
}

// moveSteps is enough for each of those moves.
const moveSteps = 8

// worldOf returns a world in which the group's silent nodes are dead.
func worldOf(g RaftGroup) *world {
	w := &world{RaftGroup: g, dead: map[string]bool{}, next: 10}
	w.Replicas = slices.Clone(g.Replicas)
	for _, r := range g.Replicas {
		w.dead[r.Node] = !r.Active
	}
	return w
}

// advance makes the next change if the group has a quorum. Then the replicas catch up.
func (w *world) advance(wanted []string) {
	w.look()
	if w.elect(); w.works("") {
		w.take(Next(w.RaftGroup, wanted, func(node string) bool { return !w.dead[node] }))
	}
	for i := range w.Replicas {
		w.Replicas[i].Match = w.Last
	}
}

// At every step, any nodes that are a majority of the voters before the move and of those after it are a quorum.
// A joint configuration needs no check of its own: its quorums are the majorities of both the list before it and the list after it.
func TestBothMajoritiesSuffice(t *testing.T) {
	everyMove(func(g RaftGroup, before, wanted []string) {
		w := worldOf(g)
		for range moveSteps {
			w.advance(wanted)
			voters := votersOf(w.RaftGroup)
			for set := range 1 << len(fourNodes) {
				var up []string
				for i, node := range fourNodes {
					if set>>i&1 == 1 {
						up = append(up, string(node))
					}
				}
				if most(before, up) && most(wanted, up) && !most(voters, up) {
					t.Fatalf("%q to %v passes through %v, where %v is no quorum", describe(g), wanted, voters, up)
				}
			}
		}
	})
}

// A move waits for no node that it leaves, at whichever step that node dies. The move needs only the
// wanted nodes and a majority of the old voters.
func TestNoMoveWaitsForANodeThatItLeaves(t *testing.T) {
	everyMove(func(g RaftGroup, before, wanted []string) {
		for _, dying := range before {
			dead := worldOf(g).dead
			up := slices.DeleteFunc(strings.Split(fourNodes, ""), func(node string) bool { return dead[node] || node == dying })
			if !most(before, up) || count(wanted, up) < len(wanted) {
				continue
			}
			for death := range moveSteps {
				w := worldOf(g)
				for step := range death + moveSteps {
					w.dead[dying] = w.dead[dying] || step == death
					w.advance(wanted)
				}
				if voters := votersOf(w.RaftGroup); len(w.Replicas) != len(wanted) || count(voters, wanted) != len(wanted) {
					t.Fatalf("%q to %v stays at %q, if %s dies before step %d", describe(g), wanted, describe(w.RaftGroup), dying, death)
				}
			}
		}
	})
}

// No voter that answers is replaced while a silent voter stays.
func TestSilentVotersAreReplacedFirst(t *testing.T) {
	for g := range everyGroup("abcde") {
		after := votersAfter(votersOf(g), Next(g, []string{"a", "b", "c"}, func(string) bool { return true }))
		dropsActive := func(r Replica) bool { return !r.Learner && r.Active && !slices.Contains(after, r.Node) }
		keepsSilent := func(r Replica) bool { return !r.Active && slices.Contains(after, r.Node) }
		if slices.ContainsFunc(g.Replicas, dropsActive) && slices.ContainsFunc(g.Replicas, keepsSilent) {
			t.Fatalf("%q gets the voters %v", describe(g), after)
		}
	}
}

// While the silent nodes stay silent, no change lets one more loss stop a group that would have survived it.
func TestNoChangeAddsADependency(t *testing.T) {
	for g := range everyGroup("abcde") {
		before := votersOf(g)
		after := votersAfter(before, Next(g, []string{"a", "b", "c"}, func(string) bool { return true }))
		for _, lost := range g.Replicas {
			var up []string
			for _, r := range g.Replicas {
				if r.Active && r != lost {
					up = append(up, r.Node)
				}
			}
			if most(before, up) && !most(after, up) {
				t.Fatalf("%q gets the voters %v, and then needs %s", describe(g), after, lost.Node)
			}
		}
	}
}

func count(voters, among []string) (n int) {
	for _, node := range voters {
		if slices.Contains(among, node) {
			n++
		}
	}
	return n
}

func most(voters, among []string) bool { return count(voters, among) > len(voters)/2 }
