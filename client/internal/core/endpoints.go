package core

import (
	"cmp"
	"slices"
	"time"
)

// The configured URL may be one node of a cluster, or a load balancer. The client
// asks its node for the others, and moves to one if its node is cut off or
// unreachable. Every second attempt goes to the configured URL, because the nodes'
// own URLs may be unreachable from the client's network.

// nodeListMaxAge is how old the list of nodes may be when a connection begins.
const nodeListMaxAge = 5 * time.Minute

// endpointsKept bounds how many nodes are remembered.
const endpointsKept = 16

// Endpoint is a node, and the URL of its WebSocket.
type Endpoint struct{ Node, URL string }

// endpoints are the nodes that a client knows of.
type endpoints struct {
	list      []Endpoint // the next to be tried first
	fetchedAt time.Time
	at        string // the URL that was dialled last, as Dial has it

	configured string // what an empty at stands for
}

// listNodes requests the node list, unless it is recent.
func (c *connection) listNodes() {
	if p := &c.endpoints; p.fetchedAt.IsZero() || c.env.now.Sub(p.fetchedAt) >= nodeListMaxAge {
		p.fetchedAt = c.env.now
		c.env.do(ListNodes{Alternate: p.at})
	}
}

// listNodesIfUnknown asks a node that refuses WebSockets for the others. A client that has just started knows none.
func (c *connection) listNodesIfUnknown() {
	if len(c.endpoints.list) == 0 {
		c.env.do(ListNodes{Alternate: c.endpoints.at})
	}
}

// nodes stores the node list, beginning at a random one of the other nodes. The server's order is by
// load, which is out of date when a node fails, and would send all of its clients to the same one.
func (c *connection) nodes(in Nodes) {
	p := &c.endpoints
	p.list, p.configured = slices.Clone(in.Endpoints[:min(len(in.Endpoints), endpointsKept)]), in.Configured
	p.last(c.isCurrent)

	others := slices.IndexFunc(p.list, c.isCurrent)
	if others < 0 {
		others = len(p.list)
	}
	first := int(c.env.roll * float64(others))
	p.list = slices.Concat(p.list[first:others], p.list[:first], p.list[others:])
}

// isCurrent reports whether the client was last connected to that node, or has dialled it last.
func (c *connection) isCurrent(e Endpoint) bool {
	return e.Node == c.node || e.URL == cmp.Or(c.endpoints.at, c.endpoints.configured)
}

// chooseNextNode directs the next attempt to another node, if the last node asked
// for that or the configured URL is unreachable. It cycles through all nodes,
// because one that failed may have been starting.
func (c *connection) chooseNextNode(code int, welcomed bool) {
	p := &c.endpoints
	if welcomed {
		p.last(c.isCurrent)
	}
	switch {
	case !welcomed && p.at != "": // the configured URL's turn; others may not be reached from here
		c.alternates = nil
	case len(c.alternates) > 0, welcomed && code != codeUnavailable:
	case len(p.list) > 0 && (!welcomed || !c.isCurrent(p.list[0])):
		next := p.list[0]
		p.last(func(o Endpoint) bool { return o == next })
		c.alternates = []string{next.URL}
	}
}

// last moves the matching endpoints to the end of the list.
func (p *endpoints) last(is func(Endpoint) bool) {
	var first, last []Endpoint
	for _, o := range p.list {
		if is(o) {
			last = append(last, o)
		} else {
			first = append(first, o)
		}
	}
	p.list = append(first, last...)
}
