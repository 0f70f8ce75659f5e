package status

import (
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
)

// electorate holds a Raft group's old voters and its new voters, and the group needs a majority of
// each list. The lists differ only during a swap (cluster/placement/balance).
type electorate[Voter any] struct{ before, after []Voter }

func (e *electorate[Voter]) add(v Voter, incoming, outgoing bool) {
	if !incoming {
		e.before = append(e.before, v)
	}
	if !outgoing {
		e.after = append(e.after, v)
	}
}

// hasMajority reports whether the voters that count are a majority of both lists.
func (e *electorate[Voter]) hasMajority(counts func(Voter) bool) bool {
	return countFunc(e.before, counts) > len(e.before)/2 && countFunc(e.after, counts) > len(e.after)/2
}

func countFunc[T any](all []T, counts func(T) bool) (n int) {
	for _, v := range all {
		if counts(v) {
			n++
		}
	}
	return n
}

func votersAmong(replicas []Replica) *electorate[Replica] {
	voters := &electorate[Replica]{}
	for _, r := range replicas {
		if !r.Learner {
			voters.add(r, r.Incoming, r.Outgoing)
		}
	}
	return voters
}

// Redundant reports whether a group has three voters. During a swap, both lists must have three.
func (g RaftGroup) Redundant() bool { return votersAmong(g.Replicas).redundant() }

func (e *electorate[Voter]) redundant() bool {
	return min(len(e.before), len(e.after)) >= control.Replicas
}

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
		without := func(r Replica) bool { return r.Number != node && r.healthy() }
		with := func(r Replica) bool { return r.Number == node && r.Active || without(r) }
		if voters := votersAmong(replicas); voters.redundant() && voters.hasMajority(with) && !voters.hasMajority(without) {
			groups++
		}
	}
	return groups
}
