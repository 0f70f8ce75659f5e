package status

import (
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
)

// DependOn counts the Raft groups that have a majority only with a node, because another replica
// is down or behind. Groups with fewer than three voters always need it, and do not count.
func (s Cluster) DependOn(node uint16) (groups int) {
	for _, g := range s.Groups {
		replicas := g.Replicas
		if g.Leader == 0 { // nobody reports them during an election
			replicas = nil
			for _, number := range g.Wanted {
				answers := slices.ContainsFunc(s.Members, func(m Member) bool { return m.Number == number && m.Answers })
				replicas = append(replicas, Replica{Number: number, Active: answers})
			}
		}
		voters, others, votes := 0, 0, false
		for _, r := range replicas {
			if r.Learner {
				continue
			}
			if voters++; r.Number == node {
				votes = r.Active
			} else if r.healthy() {
				others++
			}
		}
		if votes && voters >= control.Replicas && others == voters/2 {
			groups++
		}
	}
	return groups
}
