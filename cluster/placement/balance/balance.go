// Package balance chooses the next change that moves a Raft group's replicas to the wanted
// nodes. It is pure: it decides one change at a time from what the leader knows, so a new
// leader can continue where the last one stopped.
//
// # Changes
//
//	Add       a learner on a node that has no replica yet
//	Swap      learners that have caught up become voters, and the voters that they replace become learners
//	Transfer  leadership, to the preferred node or away from an unwanted one
//	Remove    a learner that is not wanted
//
// # Safety
//
// Only Swap changes the voters, and it does so by joint consensus. So at every moment, any nodes
// that are a majority of the old voters and of the new can elect a leader and commit. No order of
// single changes can do that: from a, b, c to a, b, d, two voters would stop without b, and four
// would stop without c and d.
//
// A move waits for no node that it leaves. A group that needs several new replicas swaps each as it
// catches up, so that a slow replica delays no repair.
//
// No voter that answers is replaced while a silent voter stays, because the group would then depend on
// the newcomer. The silent voter must return or be replaced first.
package balance

import (
	"slices"
	"strings"
)

// Replica is a replica as its leader sees it.
type Replica struct {
	ID      uint64
	Node    string
	Learner bool
	// Active is true if it responded recently. Match is how far its log matches the leader's.
	Active bool
	Match  uint64
	// InCooldown is true if a recent leadership transfer to it failed.
	InCooldown bool
}

// RaftGroup is a group as its leader sees it.
type RaftGroup struct {
	ID   uint32
	Self uint64 // the leader
	Last uint64 // the last committed index
	// Changing is true while the previous change is in progress.
	Changing bool
	Replicas []Replica
}

// Kind is the kind of a Change.
type Kind uint8

// The kinds of changes.
const (
	Done Kind = iota // nothing is left to do
	Wait             // for a replica to catch up, a node to return, or the previous change
	Add
	Swap
	Transfer
	Remove
)

func (k Kind) String() string {
	return [...]string{"done", "wait", "add", "swap", "transfer", "remove"}[k]
}

// Change is what the leader should do next.
type Change struct {
	Kind    Kind
	Node    string   // the affected node; for Swap, the nodes of Voters, separated by commas
	Replica uint64   // the affected replica, for Transfer and Remove
	Voters  []uint64 // the replicas that vote after a Swap
}

const (
	// maxLag is how many entries a replica may be behind and still count as caught up, since
	// new entries keep arriving.
	maxLag = 64
	// maxLearners limits the replicas that catch up at the same time.
	maxLearners = 2
	// safeVoters is the fewest voters that keep a majority when one is lost.
	safeVoters = 3
)

// Next returns the next change toward replicas on the wanted nodes, the first of which should
// lead. It adds no replica on a node that is not alive. If the leader's own node is neither
// wanted nor alive, it has left the cluster and gets no more updates, so it transfers
// leadership without waiting.
func Next(g RaftGroup, wanted []string, alive func(node string) bool) Change {
	p := &plan{RaftGroup: g, wanted: wanted}
	p.self, _ = p.byID(g.Self)
	switch {
	case g.Changing:
		return Change{Kind: Wait}
	case len(wanted) == 0 || p.self.ID == 0:
		return Change{Kind: Done}
	}
	for _, r := range g.Replicas {
		if r.Learner && !p.wants(r.Node) {
			return Change{Kind: Remove, Node: r.Node, Replica: r.ID}
		}
	}
	if c, ok := p.transferIfUnwanted(alive); ok {
		return c
	}
	if c, ok := p.swap(); ok {
		return c
	}
	if c, ok := p.add(alive); ok {
		return c
	}
	if len(p.missing()) > 0 || len(p.voters()) != len(p.nodes()) {
		return Change{Kind: Wait}
	}
	return p.prefer()
}

type plan struct {
	RaftGroup
	wanted []string
	self   Replica
}

func (p *plan) byID(id uint64) (Replica, bool) {
	i := slices.IndexFunc(p.Replicas, func(r Replica) bool { return r.ID == id })
	if i < 0 {
		return Replica{}, false
	}
	return p.Replicas[i], true
}

func (p *plan) wants(node string) bool { return slices.Contains(p.wanted, node) }

// nodes returns the wanted nodes without duplicates.
func (p *plan) nodes() (nodes []string) {
	for _, n := range p.wanted {
		if !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (p *plan) voters() (voters []Replica) {
	for _, r := range p.Replicas {
		if !r.Learner {
			voters = append(voters, r)
		}
	}
	return voters
}

// ready reports whether a replica has caught up.
func (p *plan) ready(r Replica) bool {
	return r.ID == p.Self || r.Active && r.Match > 0 && r.Match+maxLag >= p.Last
}

// missing returns the wanted nodes that have no voter, each with its learner if it has one.
func (p *plan) missing() (all []Replica) {
	for _, n := range p.nodes() {
		i := slices.IndexFunc(p.Replicas, func(r Replica) bool { return r.Node == n })
		switch {
		case i < 0:
			all = append(all, Replica{Node: n})
		case p.Replicas[i].Learner:
			all = append(all, p.Replicas[i])
		}
	}
	return all
}

func (p *plan) countReady(all []Replica) (n int) {
	for _, r := range all {
		if p.ready(r) {
			n++
		}
	}
	return n
}

// arrived reports whether every wanted node has a voter, or a learner that has caught up.
func (p *plan) arrived() bool { return p.countReady(p.missing()) == len(p.missing()) }

// bestVoters returns the replicas that should vote now: the wanted voters, and the best others for
// the remaining seats. The leader is always among them, because it would step down without a successor.
func (p *plan) bestVoters() []Replica {
	seats := len(p.nodes())
	if !p.wants(p.self.Node) || !p.arrived() {
		seats = max(seats, safeVoters) // a group shrinks last
	}
	best := slices.DeleteFunc(p.voters(), func(r Replica) bool { return r.ID != p.Self && !p.wants(r.Node) })
	for _, deserves := range []func(Replica) bool{
		func(r Replica) bool { return p.ready(r) && p.wants(r.Node) },
		func(r Replica) bool { return !r.Learner && r.Active },
		func(r Replica) bool { return !r.Learner },
	} {
		for _, r := range p.Replicas {
			if len(best) < seats && deserves(r) && !slices.Contains(best, r) {
				best = append(best, r)
			}
		}
	}
	return best
}

// swap makes the best voters vote, once most of them and most of the present ones have caught up.
func (p *plan) swap() (Change, bool) {
	before, after := p.voters(), p.bestVoters()
	same := len(after) == len(before) && !slices.ContainsFunc(after, func(r Replica) bool { return r.Learner })
	tooFew := len(after) < min(safeVoters, len(p.nodes())) // one voter is safer than two
	if same || tooFew || p.countReady(before) <= len(before)/2 || p.countReady(after) <= len(after)/2 {
		return Change{}, false
	}
	keepsSilent := slices.ContainsFunc(after, func(r Replica) bool { return !r.Active })
	dropsActive := slices.ContainsFunc(before, func(r Replica) bool { return r.Active && !slices.Contains(after, r) })
	if keepsSilent && dropsActive { // the group would depend on the newcomer
		return Change{}, false
	}
	var ids []uint64
	var nodes []string
	for _, r := range after {
		ids, nodes = append(ids, r.ID), append(nodes, r.Node)
	}
	return Change{Kind: Swap, Node: strings.Join(nodes, ","), Voters: ids}, true
}

// transferIfUnwanted transfers leadership away from an unwanted node once all replacements have
// arrived, or if the node has left the cluster.
func (p *plan) transferIfUnwanted(alive func(node string) bool) (Change, bool) {
	evicted := !alive(p.self.Node)
	if p.wants(p.self.Node) || !evicted && !p.arrived() {
		return Change{}, false
	}
	if c, ok := p.transfer(); ok || !evicted {
		return c, ok
	}
	for _, r := range p.voters() { // even an unwanted leader can serve and go on with the move
		if r.ID != p.Self && alive(r.Node) && p.ready(r) && !r.InCooldown {
			return Change{Kind: Transfer, Node: r.Node, Replica: r.ID}, true
		}
	}
	return Change{}, false
}

// transfer transfers leadership to the first wanted voter that is ready.
func (p *plan) transfer() (Change, bool) {
	for _, node := range p.wanted {
		for _, r := range p.voters() {
			if r.Node == node && p.ready(r) && !r.InCooldown {
				return Change{Kind: Transfer, Node: r.Node, Replica: r.ID}, true
			}
		}
	}
	return Change{}, false
}

// add adds a learner.
func (p *plan) add(alive func(node string) bool) (Change, bool) {
	filling := len(p.Replicas) - len(p.voters())
	for _, r := range p.missing() {
		if r.ID == 0 && filling < maxLearners && alive(r.Node) {
			return Change{Kind: Add, Node: r.Node}, true
		}
	}
	return Change{}, false
}

// prefer transfers leadership to the first wanted node.
func (p *plan) prefer() Change {
	if p.self.Node == p.wanted[0] {
		return Change{Kind: Done}
	}
	for _, r := range p.voters() {
		if r.Node == p.wanted[0] && p.ready(r) && !r.InCooldown {
			return Change{Kind: Transfer, Node: r.Node, Replica: r.ID}
		}
	}
	return Change{Kind: Wait}
}
