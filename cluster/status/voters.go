package status

import (
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
)

// Majority says why a Raft group cannot elect a leader.
type Majority string

// The reasons. A group whose voters can elect one has none.
const (
	// MajorityUnreachable means that the group waits for a node that does not answer.
	MajorityUnreachable Majority = "unreachable"
	// MajorityRemoved means that too many of its voters are no longer members.
	MajorityRemoved Majority = "removed"
)

// voters returns the nodes that vote in each group, according to the replica that has come furthest.
// During a move they differ from the nodes that hold the group, and from those that should. The view
// stands in where no replica says, as a follower before release 0.8 does not.
func (rs Reports) voters(v *control.View) map[uint32][]string {
	voters, index := map[uint32][]string{}, map[uint32]uint64{}
	for id, led := range rs.latest() {
		index[id] = led.GetLast()
		for _, r := range led.GetReplicas() {
			if !r.GetLearner() {
				voters[id] = append(voters[id], r.GetNode())
			}
		}
	}
	for _, r := range rs {
		for _, c := range r.GetFollows() {
			if c.GetApplied() > index[c.GetGroup()] {
				voters[c.GetGroup()], index[c.GetGroup()] = c.GetVoters(), c.GetApplied()
			}
		}
	}

	for id := range v.Shards + 1 {
		if len(voters[id]) == 0 {
			voters[id] = nodesOf(v, v.Of(id))
		}
	}
	return voters
}

func nodesOf(v *control.View, numbers []uint16) (nodes []string) {
	for _, number := range numbers {
		m, _ := v.Member(number)
		nodes = append(nodes, m.Node)
	}
	return nodes
}

// mostAnswer reports whether most of the nodes sent a report. The one named except does not count.
func (rs Reports) mostAnswer(nodes []string, except string) bool {
	answering := 0
	for _, node := range nodes {
		if node != except && rs[node] != nil {
			answering++
		}
	}
	return answering > len(nodes)/2
}

// missingMajority returns why the voters cannot elect a leader, or "". Any data node that does not
// answer may know newer voters, so a majority counts as removed only if all of them answer.
func (rs Reports) missingMajority(v *control.View, voters []string) Majority {
	silentDataNode := func(m control.Member) bool {
		return rs[m.Node] == nil && (m.Has(control.RoleData) || slices.Contains(voters, m.Node))
	}
	switch {
	case rs.mostAnswer(voters, ""):
		return ""
	case slices.ContainsFunc(v.Members, silentDataNode):
		return MajorityUnreachable
	}
	return MajorityRemoved
}

// lacksMajority reports whether any group cannot elect a leader for that reason.
func (s Cluster) lacksMajority(why Majority) bool {
	return slices.ContainsFunc(s.Groups, func(g RaftGroup) bool { return g.Majority == why })
}
