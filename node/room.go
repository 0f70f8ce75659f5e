package node

import (
	"errors"
	"math"
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
)

// A load balancer that prefers the node with the fewest connections sends every new client to a node that refuses them.
// So such a node fails /servingz, but only while another has room: connected clients also need the balancer for their requests.

// sparePart is the part of its places that a node keeps for the clients which arrive until the balancer has noticed.
// Without those, each client that leaves a full node would bring the node back into the balancer.
const sparePart = 100

var errFull = errors.New("the node is full, and another has room")

// occupancy returns how many connections the node has, and how many it takes. A limit of 0 means any number.
func (n *Node) occupancy() (used, limit uint32) {
	used = uint32(n.first.conns.Len())
	cannotServe := n.loops.health().err != nil || n.live.Load().refusesClients() != nil
	if cannotServe || n.first.conns.Gate.Verdict().Full {
		return used, max(used, 1)
	}
	return used, uint32(min(n.cfg.Connections, math.MaxInt32))
}

// hasRoom reports whether a node wants new clients. One free place is no room, because a
// node that has no client and takes none must report a limit of 1.
func hasRoom(used, limit uint32) bool {
	return limit == 0 || used+max(1, limit/sparePart) < limit
}

// yieldsClients returns why new clients should go to another gateway, or nil.
func (n *Node) yieldsClients() error {
	loads := n.routing.loads.Load()
	if loads == nil || hasRoom(n.occupancy()) || !anotherHasRoom(*loads, n.agent.View(), n.dir.Node()) {
		return nil
	}
	if err := n.live.Load().refusesClients(); err != nil {
		return err
	}
	return errFull
}

// anotherHasRoom reports whether this node's balancer has a better gateway. If other gateways
// have this node's URL, only they count, because the rest may be behind another balancer.
func anotherHasRoom(reported route.Loads, v *control.View, self string) bool {
	own, isMember := v.Node(self)
	if !isMember {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(v.Members), func(m control.Member) bool { return m.Node == self || !takesClients(m) })
	sharesURL := slices.ContainsFunc(others, func(m control.Member) bool { return m.Clients == own.Clients })

	return slices.ContainsFunc(others, func(m control.Member) bool {
		load, live := reported.ByNode[m.Number]
		return live && (!sharesURL || m.Clients == own.Clients) && hasRoom(load.Connections, load.MaxConnections)
	})
}
