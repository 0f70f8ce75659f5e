package placement

import (
	"cmp"
	"iter"
	"slices"
)

// leveler evens out replicas or leaderships. It moves one shard at a time from a fullest node to a
// node with at least two fewer, along the shortest path on which each node can pass a shard to
// the next.
type leveler struct {
	sizes []int // shards of each node
	// takers lists the nodes that could take a shard from a node, emptiest first. It may leave
	// out those that are visited.
	takers func(from int) iter.Seq[int]
	// pass moves one shard, and reports whether that was possible.
	pass func(from, to int) bool

	order []int // all nodes, fullest first
	// visited holds the nodes of the current search and of the failed ones. A failed search would
	// also fail from every node that it reached, such as the rest of a small zone.
	visited []bool
	before  []int // each visited node's predecessor on its path
}

func (l *leveler) fuller(a, b int) int {
	return cmp.Or(cmp.Compare(l.sizes[b], l.sizes[a]), cmp.Compare(a, b))
}

func (l *leveler) run() {
	l.visited, l.before = make([]bool, len(l.sizes)), make([]int, len(l.sizes))
	for n := range l.sizes {
		l.order = append(l.order, n)
	}
	slices.SortFunc(l.order, l.fuller)
	for l.sweep() { // a move may have opened a path for a search that failed before it
		clear(l.visited)
	}
}

// sweep moves shards until no search succeeds, and reports whether another sweep may move more.
func (l *leveler) sweep() (moved bool) {
	for {
		from, to := l.next()
		if to < 0 {
			return moved
		}
		for n := to; n != from; n = l.before[n] {
			if !l.pass(l.before[n], n) {
				return false // the previous move took the zone that this one needed
			}
		}
		l.resize(from, -1)
		l.resize(to, 1)
		moved = true
	}
}

// next returns the ends of the next path, or -1 for both.
func (l *leveler) next() (from, to int) {
	least := l.sizes[l.order[len(l.order)-1]]
	for _, from := range l.order {
		if l.visited[from] || l.sizes[from] < least+2 {
			continue
		}
		if to := l.search(from); to >= 0 {
			return from, to
		}
	}
	return -1, -1
}

// search returns the nearest node with at least two fewer, or -1.
func (l *leveler) search(from int) int {
	l.visited[from] = true
	queue := []int{from}
	for i := 0; i < len(queue); i++ {
		for to := range l.takers(queue[i]) {
			if l.visited[to] {
				continue
			}
			l.before[to] = queue[i]
			if l.sizes[to] <= l.sizes[from]-2 {
				for _, n := range queue {
					l.visited[n] = false
				}
				return to
			}
			l.visited[to] = true
			queue = append(queue, to)
		}
	}
	return -1
}

// resize changes a node's size and keeps the order sorted.
func (l *leveler) resize(n, by int) {
	at, _ := slices.BinarySearchFunc(l.order, n, l.fuller)
	l.order = slices.Delete(l.order, at, at+1)
	l.sizes[n] += by
	at, _ = slices.BinarySearchFunc(l.order, n, l.fuller)
	l.order = slices.Insert(l.order, at, n)
}
