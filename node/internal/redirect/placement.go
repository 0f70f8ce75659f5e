package redirect

import (
	"math"
	"slices"
	"sort"
)

// maxAlternates is how many other nodes a client is offered.
const maxAlternates = 3

// placement divides clients among nodes, so that those end with equal numbers of connections if they can.
type placement struct {
	nodes  []Node
	shares []float64 // by node; they add up to 1
	owed   []float64 // by node: its share of the clients so far, less those that it got
	first  int       // the node that wins a tie
}

// place fills the emptiest nodes up to the level at which all clients fit. There must be a node.
func place(nodes []Node, clients, first int) placement {
	roomBelow := func(level int) (room int) {
		for _, n := range nodes {
			room += n.roomBelow(level)
		}
		return room
	}
	level := sort.Search(math.MaxInt32/len(nodes), func(level int) bool { return roomBelow(level) >= clients })
	room := roomBelow(level)

	p := placement{nodes: nodes, shares: make([]float64, len(nodes)), owed: make([]float64, len(nodes)), first: first % len(nodes)}
	for i, n := range nodes {
		p.shares[i] = 1 / float64(len(nodes))
		if room > 0 {
			p.shares[i] = float64(n.roomBelow(level)) / float64(room)
		}
	}
	return p
}

func (p *placement) isAmong(nodes []Node) bool {
	return slices.EqualFunc(p.nodes, nodes, func(a, b Node) bool { return a.URL == b.URL })
}

// next returns the URLs for one more client, which goes to the first. They are of nodes with room, if there are any.
func (p *placement) next(hasRoomAt func(url string) bool) (urls []string) {
	var open []int
	for i := range p.nodes {
		if at := (p.first + i) % len(p.nodes); hasRoomAt(p.nodes[at].URL) {
			open = append(open, at)
		}
	}
	if len(open) == 0 {
		return p.next(func(string) bool { return true })
	}

	for i, share := range p.shares {
		p.owed[i] += share
	}
	chosen := 0
	for i, at := range open {
		if p.owed[at] > p.owed[open[chosen]] {
			chosen = i
		}
	}
	p.owed[open[chosen]]--

	for i := range min(len(open), maxAlternates) {
		urls = append(urls, p.nodes[open[(chosen+i)%len(open)]].URL)
	}
	return urls
}
