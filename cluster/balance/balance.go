// Package balance chooses the next change that moves a Raft group's replicas to the wanted
// nodes. It is pure: it decides one change at a time from what the leader knows, so a new
// leader can continue where the last one stopped.
//
// # Changes
//
//	Add       a learner on a node that has no replica yet
//	Promote   a learner that has caught up
//	Transfer  leadership, to the preferred node or away from an unwanted one
//	Remove    a replica that is no longer wanted
//
// # Safety
//
// After every change, the group elects a leader again if any one node is lost for good and the
// others return. Three or more voters ensure that, and two do not. So a replacement is promoted
// before the voter that it replaces is removed, even if that seems dead: it may be the one that returns.
//
// There are two exceptions. A group of one voter must pass through two, where losing either
// stops it; it does so only when the third replica has caught up too, so that the next change
// follows at once. And a group that is asked to have fewer replicas loses their redundancy.
package balance

import "slices"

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
	Promote
	Transfer
	Remove
)

func (k Kind) String() string {
	return [...]string{"done", "wait", "add", "promote", "transfer", "remove"}[k]
}

// Change is what the leader should do next.
type Change struct {
	Kind    Kind
	Node    string // the affected node
	Replica uint64 // the affected replica; 0 for Add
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
			return Change{Remove, r.Node, r.ID}
		}
	}
	evicted := func() (Change, bool) { return p.transferIfEvicted(alive) }
	add := func() (Change, bool) { return p.add(alive) }
	for _, try := range []func() (Change, bool){p.remove, p.promote, evicted, p.transferIfUnwanted, add} {
		if s, ok := try(); ok {
			return s
		}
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

func (p *plan) healthy(r Replica) bool { return r.Active || r.ID == p.Self }

// ready reports whether a replica has caught up.
func (p *plan) ready(r Replica) bool { return r.Active && r.Match > 0 && r.Match+maxLag >= p.Last }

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

// survives reports whether the voters keep a quorum when the replica dies is lost. With id 0,
// none is lost.
func (p *plan) survives(voters []Replica, dies uint64) bool {
	n := 0
	for _, v := range voters {
		if p.healthy(v) && v.ID != dies {
			n++
		}
	}
	return n > len(voters)/2
}

// noLessSafe reports whether the voters after survive every single failure that the present
// voters survive. Without a quorum the leader cannot tell, because any dead voter may be the one that returns.
func (p *plan) noLessSafe(after []Replica) bool {
	before := p.voters()
	if !p.survives(before, 0) {
		return false
	}
	for _, r := range append(slices.Clone(p.Replicas), Replica{}) {
		if p.survives(before, r.ID) && !p.survives(after, r.ID) {
			return false
		}
	}
	return true
}

// remove removes an unwanted voter, dead ones first.
func (p *plan) remove() (Change, bool) {
	voters := p.voters()
	for _, dead := range []bool{true, false} {
		for i, v := range voters {
			if v.ID == p.Self || p.wants(v.Node) || p.healthy(v) == dead {
				continue
			}
			after := slices.Delete(slices.Clone(voters), i, i+1)
			if p.coversWanted(after) || p.enoughHealthy(after) && p.noLessSafe(after) {
				return Change{Remove, v.Node, v.ID}, true
			}
		}
	}
	return Change{}, false
}

// coversWanted reports whether the voters include a healthy one on every wanted node.
func (p *plan) coversWanted(voters []Replica) bool {
	return !slices.ContainsFunc(p.wanted, func(node string) bool {
		return !slices.ContainsFunc(voters, func(r Replica) bool { return r.Node == node && p.healthy(r) })
	})
}

// enoughHealthy reports whether the voters need no other, although some may be on unwanted nodes.
func (p *plan) enoughHealthy(voters []Replica) bool {
	healthy := 0
	for _, r := range voters {
		if p.healthy(r) {
			healthy++
		}
	}
	return healthy >= max(safeVoters, len(p.nodes()))
}

func (p *plan) countReady(all []Replica) (n int) {
	for _, r := range all {
		if p.ready(r) {
			n++
		}
	}
	return n
}

// promote promotes a learner that has caught up. Beside a dead voter the group then needs all
// its live ones, so it does that only if the dead one is removed next.
func (p *plan) promote() (Change, bool) {
	missing, voters := p.missing(), p.voters()
	growsFromOne := len(voters) == 1 && p.countReady(missing) >= min(2, len(missing))
	replacesDead := slices.ContainsFunc(voters, func(v Replica) bool { return !p.healthy(v) && !p.wants(v.Node) })

	for _, r := range missing {
		if !p.ready(r) {
			continue
		}
		r.Learner = false
		after := append(slices.Clone(voters), r)
		if growsFromOne || p.noLessSafe(after) || replacesDead && p.survives(voters, 0) {
			return Change{Promote, r.Node, r.ID}, true
		}
	}
	return Change{}, false
}

// transferIfEvicted transfers leadership if the leader's node has left the cluster.
func (p *plan) transferIfEvicted(alive func(node string) bool) (Change, bool) {
	if p.wants(p.self.Node) || alive(p.self.Node) {
		return Change{}, false
	}
	if c, ok := p.transfer(p.voters()); ok {
		return c, true
	}
	for _, r := range p.voters() { // even an unwanted leader can serve and go on with the move
		if r.ID != p.Self && alive(r.Node) && p.ready(r) && !r.InCooldown {
			return Change{Transfer, r.Node, r.ID}, true
		}
	}
	return Change{}, false
}

// transferIfUnwanted transfers leadership once an unwanted leader is dispensable.
func (p *plan) transferIfUnwanted() (Change, bool) {
	if p.wants(p.self.Node) {
		return Change{}, false
	}
	voters := p.voters()
	after := slices.DeleteFunc(slices.Clone(voters), func(r Replica) bool { return r.ID == p.Self })
	dispensable := p.coversWanted(after) || p.enoughHealthy(after)
	if !dispensable || !p.survives(after, 0) {
		return Change{}, false
	}
	return p.transfer(after)
}

// transfer transfers leadership to the first wanted voter that is ready.
func (p *plan) transfer(voters []Replica) (Change, bool) {
	for _, node := range p.wanted {
		for _, r := range voters {
			if r.Node == node && p.ready(r) && !r.InCooldown {
				return Change{Transfer, r.Node, r.ID}, true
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
			return Change{Transfer, r.Node, r.ID}
		}
	}
	return Change{Kind: Wait}
}
