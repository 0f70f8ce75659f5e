package balance

import (
	"cmp"
	"slices"
)

// Handicap is a bit set of the reasons why a node should not lead. The replica whose node has the lowest value leads. All
// nodes derive handicaps from the same heartbeats, so all leaders rank the nodes alike, and no two leaders pass a Raft
// group back and forth.
type Handicap uint8

// The reasons, from the mildest to the worst.
const (
	Standby      Handicap = 1 << iota // the node can serve every client, but from a remote location
	Degraded                          // the node is draining, or has a fault such as a bad clock or disk
	Slow                              // the node's disk or CPU is much slower than on the other nodes
	BrokenLink                        // the node's link to a running node is faulty, or was recently
	SeveralLinks                      // more than one of the node's links is faulty
)

// LeaderOrder returns a group's nodes by rising handicap, and otherwise in order. If the first has a
// handicap, half of the groups take the others in reverse. Otherwise one node would get them all.
func LeaderOrder(group uint32, nodes []string, handicap func(node string) Handicap) []string {
	order := slices.Clone(nodes)
	if len(order) > 0 && handicap(order[0]) != 0 && inSecondHalf(group) {
		slices.Reverse(order[1:])
	}
	slices.SortStableFunc(order, func(a, b string) int { return cmp.Compare(handicap(a), handicap(b)) })
	return order
}

// inSecondHalf splits the groups by a hash, because their placement follows their numbers.
func inSecondHalf(group uint32) bool {
	const golden = 0x9e3779b9 // 2^32 divided by the golden ratio
	return group*golden>>31 == 1
}

// NextWithHandicaps is Next, except that a leader first yields to any wanted voter with a lower
// handicap. It waits neither for the best one, which may be down, nor for a new replica, which it
// may be unable to reach.
func NextWithHandicaps(g RaftGroup, wanted []string, alive func(node string) bool, handicap func(node string) Handicap) Change {
	wanted = LeaderOrder(g.ID, wanted, handicap)

	better := &plan{RaftGroup: g}
	self, _ := better.byID(g.Self)
	for _, node := range wanted {
		if handicap(node) < handicap(self.Node) {
			better.wanted = append(better.wanted, node)
		}
	}
	if c, ok := better.transfer(); ok && !g.Changing {
		return c
	}
	return Next(g, wanted, alive)
}
