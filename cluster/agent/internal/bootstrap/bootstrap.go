// Package bootstrap elects the node that creates a cluster, among data nodes that all
// start empty. It is pure. The caller stores its ballot durably, then publishes it.
//
// A candidate votes for itself, and wins with Expect votes. Any other node keeps its
// vote until its candidate certainly cannot use it: the candidate has cast a later
// ballot, which a winner never does, or has lost its data directory. So no vote counts
// for two winners, however old the published ballots are, and two winners need
// 2*Expect nodes.
package bootstrap

import (
	"fmt"
	"slices"
)

// Node is a data node that belongs to no cluster, as it describes itself.
type Node struct {
	ID     string
	Name   string // outlives the data directory
	Expect int
	Ballot Ballot
}

// Ballot is a node's current vote. The zero value is no vote.
type Ballot struct {
	Seq uint64 // counts the node's ballots
	For Candidacy
}

// Candidacy identifies the ballot with which a node voted for itself.
type Candidacy struct {
	ID, Name string
	Seq      uint64
}

// Decision is what a node does next.
type Decision struct {
	Ballot Ballot // perhaps unchanged
	Won    bool
	Wait   string // why it has not won, for the operator
}

// Decide returns the next step of self, given the other nodes that appear to be alive.
func Decide(self Node, others []Node) Decision {
	wait := func(format string, args ...any) Decision {
		return Decision{Ballot: self.Ballot, Wait: fmt.Sprintf(format, args...)}
	}
	for _, o := range others {
		if o.Expect != self.Expect {
			return wait("bootstrap-expect is %d here and %d on %s; set the same value on all nodes", self.Expect, o.Expect, o.Name)
		}
	}
	if len(others)+1 < self.Expect {
		return wait("found %d of the %d data nodes that bootstrap-expect requires", len(others)+1, self.Expect)
	}
	if self.bound(others) {
		return wait("this node has voted for %s to create the cluster", self.Ballot.For.Name)
	}
	best, next := self, self.Ballot.Seq+1
	for _, o := range others {
		if o.before(best) {
			best = o
		}
	}
	switch {
	case best.ID != self.ID && best.candidate():
		return Decision{Ballot: Ballot{next, best.Ballot.For}, Wait: "voting for " + best.Name}
	case best.ID != self.ID:
		return wait("waiting for %s to start the election", best.Name)
	case !self.candidate():
		return Decision{Ballot: Ballot{next, Candidacy{self.ID, self.Name, next}}, Wait: "asking for votes to create the cluster"}
	}
	voters := map[string]bool{self.Name: true} // by name, because a wiped node may still appear alive
	for _, o := range others {
		if o.Ballot.For == self.Ballot.For {
			voters[o.Name] = true
		}
	}
	if votes := len(voters); votes < self.Expect {
		return wait("this node has %d of the %d votes that it needs to create the cluster", votes, self.Expect)
	}
	return Decision{Ballot: self.Ballot, Won: true}
}

func (n Node) candidate() bool { return n.Ballot.For.ID == n.ID }

// before orders candidates first, and then by id.
func (n Node) before(o Node) bool {
	if n.candidate() != o.candidate() {
		return n.candidate()
	}
	return n.ID < o.ID
}

// bound reports whether another node may still win, or have won, with n's vote.
func (n Node) bound(others []Node) bool {
	c := n.Ballot.For
	if c.ID == "" || n.candidate() {
		return false
	}
	if i := slices.IndexFunc(others, func(o Node) bool { return o.ID == c.ID }); i >= 0 {
		return others[i].Ballot.Seq <= c.Seq
	}
	return !slices.ContainsFunc(others, func(o Node) bool { return o.Name == c.Name })
}
