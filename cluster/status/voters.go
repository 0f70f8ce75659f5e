package status

import (
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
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
// stands in where no replica answers.
func (rs Reports) voters(v *control.View) map[uint32]*electorate[string] {
	voters, index := map[uint32]*electorate[string]{}, map[uint32]uint64{}
	for id := range v.Shards + 1 {
		voters[id] = placedOn(v, v.Of(id))
	}
	for id, led := range rs.latest() {
		voters[id], index[id] = votersOfLeader(led), led.GetLast()
	}
	for _, r := range rs {
		for _, c := range r.GetFollows() {
			if c.GetApplied() > index[c.GetGroup()] {
				voters[c.GetGroup()], index[c.GetGroup()] = votersOfFollower(c), c.GetApplied()
			}
		}
	}
	return voters
}

func votersOfLeader(led *controlpb.RaftGroup) *electorate[string] {
	voters := &electorate[string]{}
	for _, r := range led.GetReplicas() {
		if !r.GetLearner() {
			voters.add(r.GetNode(), r.GetIncoming(), r.GetOutgoing())
		}
	}
	return voters
}

func votersOfFollower(c *controlpb.Configuration) *electorate[string] {
	voters := &electorate[string]{}
	for _, node := range c.GetVoters() {
		voters.add(node, slices.Contains(c.GetIncoming(), node), slices.Contains(c.GetOutgoing(), node))
	}
	return voters
}

// placedOn returns the voters that a group has once it is on these members.
func placedOn(v *control.View, numbers []uint16) *electorate[string] {
	var nodes []string
	for _, number := range numbers {
		m, _ := v.Member(number)
		nodes = append(nodes, m.Node)
	}
	return &electorate[string]{nodes, nodes}
}

// mostAnswer reports whether a majority of the voters sent a report. The node named except does not count.
func (rs Reports) mostAnswer(voters *electorate[string], except string) bool {
	return voters.hasMajority(func(node string) bool { return node != except && rs[node] != nil })
}

// missingMajority returns why the voters cannot elect a leader, or "". Any data node that does not
// answer may know newer voters, so a majority counts as removed only if all of them answer.
func (rs Reports) missingMajority(v *control.View, voters *electorate[string]) Majority {
	silentDataNode := func(m control.Member) bool {
		return rs[m.Node] == nil && (m.Has(control.RoleData) || slices.Contains(voters.before, m.Node) || slices.Contains(voters.after, m.Node))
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
