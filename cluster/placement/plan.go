package placement

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Node is a member of the cluster that may hold replicas.
type Node struct {
	ID uint64 // not 0
	// Zone is a failure domain, such as a rack or a data centre. Nodes without one share the
	// zone "".
	Zone string
}

// Map lists the nodes that hold each shard's replicas, with shard s at index s-1. The first
// node is the preferred leader.
type Map [][]uint64

// maxShares is how many times the mean a node is taken to have room for. With up to six nodes and
// three replicas that is every shard, so such a cluster always uses all its zones.
const maxShares = 2

// Errors of Plan.
var (
	ErrNoNodes  = errors.New("placement: no nodes")
	ErrReplicas = errors.New("placement: less than one replica")
	ErrNode     = errors.New("placement: node")
)

// Plan returns where the replicas of all shards should be, given where they are now (nil if
// nothing is placed yet). Each Raft group then moves there in single changes; see package
// balance.
//
// Its rules, in order of priority:
//
//  1. Every shard has as many replicas as asked for, on different nodes; if there
//     are too few nodes, one on each.
//  2. The replicas of a shard are in as many zones as possible. But that gives no node
//     more than maxShares times the mean: a zone with too few nodes holds only some
//     shards. A node that has more already may keep them.
//  3. No node holds two replicas more than another, and none leads two shards
//     more than another, unless the zones leave no choice.
//  4. As little as possible moves: a replica stays unless a rule
//     above requires a move, so a node that joins gets its share and nothing else
//     moves.
//  5. Among equals, the node with the highest score for the shard is taken, as
//     in rendezvous hashing (Thaler and Ravishankar, 1998): the same input
//     gives the same result on every node, and which shards move to a node that
//     joins does not depend on the order of the input.
func Plan(shards uint32, replicas int, nodes []Node, now Map) (Map, error) {
	if err := check(replicas, nodes); err != nil {
		return nil, err
	}
	p := newPlan(shards, replicas, nodes)
	p.keep(now)
	for s := range p.replicas {
		for len(p.replicas[s]) < p.want {
			p.add(s, p.choose(s))
		}
	}
	p.spread()
	p.balance()
	for p.spread() { // balancing may have made room in a zone
		p.balance()
	}
	p.lead(now)
	return p.result(), nil
}

func check(replicas int, nodes []Node) error {
	var errs []error
	if replicas < 1 {
		errs = append(errs, fmt.Errorf("%w: %d", ErrReplicas, replicas))
	}
	if len(nodes) == 0 {
		errs = append(errs, ErrNoNodes)
	}
	seen := make(map[uint64]bool, len(nodes))
	for _, n := range nodes {
		switch {
		case n.ID == 0:
			errs = append(errs, fmt.Errorf("%w without an id", ErrNode))
		case seen[n.ID]:
			errs = append(errs, fmt.Errorf("%w %d is named twice", ErrNode, n.ID))
		}
		seen[n.ID] = true
	}
	return errors.Join(errs...)
}

// plan is a placement under construction. Nodes are identified by their index in nodes, which
// is sorted by id.
type plan struct {
	nodes    []Node
	zones    []int // of the nodes, by number
	want     int   // replicas of each shard
	most     int   // zones that a shard can span
	capacity int   // replicas at which a node is full
	open     []int // nodes of each zone that are not full
	replicas [][]int
	holds    [][]int // shards of each node, unordered
	leads    []int   // shards that each node leads
	leader   []int   // of each shard
}

func newPlan(shards uint32, replicas int, nodes []Node) *plan {
	p := &plan{nodes: slices.Clone(nodes), want: min(replicas, len(nodes)), replicas: make([][]int, shards)}
	slices.SortFunc(p.nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	names := map[string]int{}
	for _, n := range p.nodes {
		z, ok := names[n.Zone]
		if !ok {
			z = len(names)
			names[n.Zone] = z
		}
		p.zones = append(p.zones, z)
	}
	p.most = min(p.want, len(names))
	p.capacity = (maxShares*int(shards)*p.want + len(nodes) - 1) / len(nodes)
	p.open = make([]int, len(names))
	for _, z := range p.zones {
		p.open[z]++
	}
	p.holds = make([][]int, len(nodes))
	p.leads, p.leader = make([]int, len(nodes)), make([]int, shards)
	return p
}

// number returns a node's index, or -1 if it is no longer a member.
func (p *plan) number(id uint64) int {
	n, ok := slices.BinarySearchFunc(p.nodes, id, func(n Node, id uint64) int { return cmp.Compare(n.ID, id) })
	if !ok {
		return -1
	}
	return n
}

// score returns a node's score for a shard. XXH64 mixes well and is the same on every machine.
func (p *plan) score(shard, node int) uint64 {
	var b [12]byte
	binary.BigEndian.PutUint32(b[:], uint32(shard)+1)
	binary.BigEndian.PutUint64(b[4:], p.nodes[node].ID)
	return xxhash.Sum64(b[:])
}

// keep keeps the replicas that are on current members, leaders first.
func (p *plan) keep(now Map) {
	for s := range min(len(now), len(p.replicas)) {
		for _, id := range now[s] {
			n := p.number(id)
			if n >= 0 && len(p.replicas[s]) < p.want && !slices.Contains(p.replicas[s], n) {
				p.add(s, n)
			}
		}
	}
}

func (p *plan) add(s, n int) {
	p.replicas[s] = append(p.replicas[s], n)
	p.hold(s, n)
}

func (p *plan) hold(s, n int) {
	if p.holds[n] = append(p.holds[n], s); len(p.holds[n]) == p.capacity {
		p.open[p.zones[n]]--
	}
}

// move moves one replica of a shard.
func (p *plan) move(s, from, to int) {
	p.replicas[s][slices.Index(p.replicas[s], from)] = to
	if len(p.holds[from]) == p.capacity {
		p.open[p.zones[from]]++
	}
	at := slices.Index(p.holds[from], s)
	p.holds[from] = slices.Delete(p.holds[from], at, at+1)
	p.hold(s, to)
}

// choose picks the node for another replica of a shard. It prefers one that is not full, then a zone
// that the shard is not in yet, then the node least above its fair share, then the highest score.
func (p *plan) choose(s int) int {
	bound := (len(p.replicas)*p.want + len(p.nodes) - 1) / len(p.nodes)
	best := -1
	for n := range p.nodes {
		if slices.Contains(p.replicas[s], n) {
			continue
		}
		if best < 0 || p.better(s, n, best, bound) {
			best = n
		}
	}
	return best
}

func (p *plan) better(s, n, than, bound int) bool {
	if a, b := len(p.holds[n]) >= p.capacity, len(p.holds[than]) >= p.capacity; a != b {
		return b
	}
	if a, b := p.has(s, p.zones[n], -1), p.has(s, p.zones[than], -1); a != b {
		return b
	}
	a, b := max(0, len(p.holds[n])+1-bound), max(0, len(p.holds[than])+1-bound)
	if a != b {
		return a < b
	}
	return p.score(s, n) > p.score(s, than)
}

// has reports whether the shard has a replica in the zone, ignoring the node except.
func (p *plan) has(s, zone, except int) bool {
	for _, n := range p.replicas[s] {
		if n != except && p.zones[n] == zone {
			return true
		}
	}
	return false
}

// spread moves replicas that share a zone until each shard spans as many zones as it can.
// It reports whether it moved any.
func (p *plan) spread() (moved bool) {
	for s := range p.replicas {
		for p.zoneCount(s) < p.most && p.roomInAnotherZone(s) {
			p.move(s, p.fullestSharingZone(s), p.choose(s))
			moved = true
		}
	}
	return moved
}

func (p *plan) roomInAnotherZone(s int) bool {
	for zone, nodes := range p.open {
		if nodes > 0 && !p.has(s, zone, -1) {
			return true
		}
	}
	return false
}

// zoneCount returns the number of zones that a shard spans.
func (p *plan) zoneCount(s int) (zones int) {
	for i, n := range p.replicas[s] {
		if !slices.ContainsFunc(p.replicas[s][:i], func(m int) bool { return p.zones[m] == p.zones[n] }) {
			zones++
		}
	}
	return zones
}

// fullestSharingZone returns the fullest node among the shard's replicas that share a zone.
func (p *plan) fullestSharingZone(s int) int {
	fullest := -1
	for _, n := range p.replicas[s] {
		if p.has(s, p.zones[n], n) && (fullest < 0 || len(p.holds[n]) > len(p.holds[fullest])) {
			fullest = n
		}
	}
	return fullest
}

// balance moves replicas until no node has two more than a node that could take one from it,
// directly or through other nodes.
func (p *plan) balance() {
	l := &leveler{pass: p.passReplica}
	for _, shards := range p.holds {
		l.sizes = append(l.sizes, len(shards))
	}
	l.takers = func(from int) iter.Seq[int] { return p.replicaTakers(l, from) }
	l.run()
}

// replicaTakers lists the unvisited nodes that could take a replica from a node, emptiest first.
func (p *plan) replicaTakers(l *leveler, from int) iter.Seq[int] {
	return func(yield func(int) bool) {
		closed := make([]bool, len(p.nodes)) // zones to which none of its replicas may move
		for _, to := range slices.Backward(l.order) {
			if l.visited[to] || closed[p.zones[to]] {
				continue
			}
			if !slices.ContainsFunc(p.holds[from], func(s int) bool { return p.mayMove(s, from, to) }) {
				closed[p.zones[to]] = !slices.ContainsFunc(p.holds[from], func(s int) bool { return !p.narrows(s, from, to) })
			} else if !yield(to) {
				return
			}
		}
	}
}

// passReplica moves the replica for which to scores highest, among those that may move.
func (p *plan) passReplica(from, to int) bool {
	best, most := -1, uint64(0)
	for _, s := range p.holds[from] {
		if score := p.score(s, to); (best < 0 || score > most) && p.mayMove(s, from, to) {
			best, most = s, score
		}
	}
	if best >= 0 {
		p.move(best, from, to)
	}
	return best >= 0
}

func (p *plan) mayMove(s, from, to int) bool {
	return !slices.Contains(p.replicas[s], to) && !p.narrows(s, from, to)
}

// narrows reports whether a move would leave the shard in fewer zones.
func (p *plan) narrows(s, from, to int) bool {
	return p.has(s, p.zones[to], from) && !p.has(s, p.zones[from], from)
}

// lead chooses each shard's leader: the current one, or else the first replica. It then moves
// leaderships until no node leads two more than a node that could take one.
func (p *plan) lead(now Map) {
	for s, replicas := range p.replicas {
		p.leader[s] = replicas[0]
		if s < len(now) && len(now[s]) > 0 {
			if n := p.number(now[s][0]); n >= 0 && slices.Contains(replicas, n) {
				p.leader[s] = n
			}
		}
		p.leads[p.leader[s]]++
	}
	l := &leveler{sizes: p.leads, pass: p.passLead}
	l.takers = func(from int) iter.Seq[int] { return p.leadTakers(l, from) }
	l.run()
}

// leadTakers lists the unvisited nodes that hold a shard that a node leads, emptiest first.
func (p *plan) leadTakers(l *leveler, from int) iter.Seq[int] {
	var takers []int
	for _, s := range p.holds[from] {
		if p.leader[s] != from {
			continue
		}
		for _, to := range p.replicas[s] {
			if !l.visited[to] && !slices.Contains(takers, to) {
				takers = append(takers, to)
			}
		}
	}
	slices.SortFunc(takers, func(a, b int) int { return l.fuller(b, a) })
	return slices.Values(takers)
}

// passLead moves the leadership of a shard that both nodes hold.
func (p *plan) passLead(from, to int) bool {
	for _, s := range p.holds[from] {
		if p.leader[s] == from && slices.Contains(p.replicas[s], to) {
			p.leader[s] = to
			return true
		}
	}
	return false
}

func (p *plan) result() Map {
	m := make(Map, len(p.replicas))
	for s, replicas := range p.replicas {
		m[s] = make([]uint64, 0, len(replicas))
		m[s] = append(m[s], p.nodes[p.leader[s]].ID)
		for _, n := range replicas {
			if n != p.leader[s] {
				m[s] = append(m[s], p.nodes[n].ID)
			}
		}
	}
	return m
}
