package balance

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
)

// A leader cannot know which node will be lost, nor whether one that is silent will return. So this
// test tries every state of a group on five nodes, and every loss. What the leader sees decides only
// its change: afterwards all nodes but the lost one return.
//
// The nodes are interchangeable, so one list of wanted nodes stands for all of its length.
func TestNoChangeMakesAGroupWeaker(t *testing.T) {
	const nodes = "abcde"
	checked := map[Kind]int{}
	for g := range everyGroup(nodes) {
		before := votersOf(g)
		for _, wanted := range [][]string{{"a", "b", "c"}, {"a", "b"}} {
			change := Next(g, wanted, func(string) bool { return true })
			after := votersAfter(before, change)
			checked[change.Kind]++

			for lost := range strings.SplitSeq(nodes, "") {
				mustSurvive := canElect(before, lost) && canElect(wanted, lost)
				if mustSurvive && !canElect(after, lost) {
					t.Fatalf("%q to %v: after %v %s, the loss of %s stops the group for good", describe(g), wanted, change.Kind, change.Node, lost)
				}
			}
		}
	}

	for _, kind := range []Kind{Add, Swap, Transfer, Remove} {
		if checked[kind] == 0 {
			t.Errorf("no state led to %v", kind)
		}
	}
}

// A planner that always waits would pass the test above. So once all wanted nodes answer, every group
// that has a quorum must arrive there, even if the other silent nodes never return.
func TestEveryMoveEnds(t *testing.T) {
	wanted := []string{"a", "b", "c"}
	for g := range everyGroup("abcde") {
		w := &world{RaftGroup: g, dead: map[string]bool{}, next: 10}
		w.Replicas = slices.Clone(g.Replicas)
		for _, r := range g.Replicas {
			w.dead[r.Node] = !r.Active && !slices.Contains(wanted, r.Node)
		}
		if !w.works("") {
			continue
		}

		var change Change
		for range 12 {
			w.look()
			for i := range w.Replicas {
				w.Replicas[i].Match = w.Last
			}
			change = Next(w.RaftGroup, wanted, func(node string) bool { return !w.dead[node] })
			w.take(change)
			if !w.works("") {
				t.Fatalf("%q: %v %s stops the group", describe(g), change.Kind, change.Node)
			}
		}
		if got := slices.Sorted(slices.Values(votersOf(w.RaftGroup))); change.Kind != Done || !slices.Equal(got, wanted) {
			t.Fatalf("%q ends as %q", describe(g), describe(w.RaftGroup))
		}
	}
}

// everyGroup yields each group that has at most one replica on each node. A replica votes or learns,
// and has caught up, is behind or is silent. The group is valid only until the next one.
func everyGroup(nodes string) iter.Seq[RaftGroup] {
	return func(yield func(RaftGroup) bool) { extend(RaftGroup{Last: 1000}, nodes, yield) }
}

func extend(g RaftGroup, nodes string, yield func(RaftGroup) bool) bool {
	if nodes == "" {
		for _, r := range g.Replicas {
			g.Self = r.ID
			if canLead := !r.Learner && r.Active && r.Match == g.Last; canLead && !yield(g) {
				return false
			}
		}
		return true
	}

	for _, learner := range []bool{false, true} {
		for _, r := range []Replica{{Active: true, Match: g.Last}, {Active: true, Match: 10}, {Match: g.Last}} {
			r.ID, r.Node, r.Learner = uint64(len(nodes)), nodes[:1], learner
			larger := g
			larger.Replicas = append(larger.Replicas, r)
			if !extend(larger, nodes[1:], yield) {
				return false
			}
		}
	}
	return extend(g, nodes[1:], yield)
}

func votersOf(g RaftGroup) (nodes []string) {
	for _, r := range g.Replicas {
		if !r.Learner {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

func votersAfter(voters []string, change Change) []string {
	switch change.Kind {
	case Swap:
		return strings.Split(change.Node, ",")
	case Remove:
		return slices.DeleteFunc(slices.Clone(voters), func(node string) bool { return node == change.Node })
	default:
		return voters
	}
}

// canElect reports whether the voters have a majority without the lost node.
func canElect(voters []string, lost string) bool {
	left := len(voters)
	if slices.Contains(voters, lost) {
		left--
	}
	return 2*left > len(voters)
}

// describe is the reverse of group.
func describe(g RaftGroup) string {
	var words []string
	for _, r := range g.Replicas {
		prefix, suffix := "", ""
		if r.Learner {
			prefix = "+"
		}
		switch {
		case r.ID == g.Self:
			suffix = "!"
		case !r.Active:
			suffix = "-"
		case r.Match < g.Last:
			suffix = "?"
		}
		words = append(words, fmt.Sprint(prefix, r.Node, suffix))
	}
	return strings.Join(words, " ")
}
