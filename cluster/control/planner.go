package control

import (
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/cluster/placement"
)

// Replicas is how many replicas each Raft group has once there are enough nodes.
const Replicas = 3

// plan returns the wanted placement of every Raft group, given the members and the
// current placement. The meta group is planned like a shard. The function is pure.
//
//   - A group keeps its single replica until three data nodes are ready, because
//     with two it would stop when either node dies. Then it gets three.
//   - It never returns to one. With fewer than three nodes it has a replica on
//     each, so that replicated data stays replicated.
//   - Only ready data nodes get replicas. If fewer than three are ready, lost nodes
//     keep theirs: they may return, and a group of two is no safer than a group of
//     three with one replica down.
//   - If no node can hold data, the placement stays as it is.
func plan(shards uint32, members []Member, now [][]uint16) ([][]uint16, error) {
	nodes := candidates(members, now)
	if len(nodes) == 0 {
		return now, nil
	}
	want := Replicas
	if len(nodes) < Replicas && !replicated(now) {
		want = 1
		nodes = holders(nodes, now)
	}
	m := make(placement.Map, len(now))
	for g, all := range now {
		for _, n := range all {
			m[g] = append(m[g], uint64(n))
		}
	}
	next, err := placement.Plan(shards+1, want, nodes, m)
	if err != nil {
		return nil, fmt.Errorf("control: plan: %w", err)
	}
	out := make([][]uint16, len(next))
	for g, all := range next {
		for _, id := range all {
			out[g] = append(out[g], uint16(id))
		}
	}
	return out, nil
}

// PlacementWithout returns the placement that the removal of a member would lead to.
func (v *View) PlacementWithout(number uint16) ([][]uint16, error) {
	others := slices.DeleteFunc(slices.Clone(v.Members), func(m Member) bool { return m.Number == number })
	return plan(v.Shards, others, v.Replicas)
}

// candidates returns the data nodes that may hold replicas.
func candidates(members []Member, now [][]uint16) []placement.Node {
	var nodes []placement.Node
	add := func(m Member) { nodes = append(nodes, placement.Node{ID: uint64(m.Number), Zone: m.Zone}) }
	for _, m := range members {
		if m.State == Ready && m.Has(RoleData) {
			add(m)
		}
	}
	for _, m := range members {
		if m.State == Lost && m.Has(RoleData) && len(nodes) < Replicas && holds(now, m.Number) {
			add(m)
		}
	}
	return nodes
}

// holders returns the nodes that hold a replica, or all of them if none does.
func holders(nodes []placement.Node, now [][]uint16) []placement.Node {
	some := slices.DeleteFunc(slices.Clone(nodes), func(n placement.Node) bool {
		return !holds(now, uint16(n.ID))
	})
	if len(some) == 0 {
		return nodes
	}
	return some
}

func holds(now [][]uint16, number uint16) bool {
	return slices.ContainsFunc(now, func(r []uint16) bool { return slices.Contains(r, number) })
}

// replicated reports whether any group is placed on more than one node.
func replicated(now [][]uint16) bool {
	return slices.ContainsFunc(now, func(r []uint16) bool { return len(r) > 1 })
}
