package node

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/admission"
)

// A load balancer that prefers the node with the fewest connections sends every new client to a node that refuses them.
// So such a node fails /servingz, but only while another has room: connected clients also need the balancer for their requests.

// sparePart is the part of its places that a node keeps for the clients which arrive until the balancer has noticed.
// Without spare places, each client that leaves a full node would bring the node back into the balancer.
const sparePart = 100

var errFull = errors.New("the node is full, and another node has capacity")

// room judges whether the node takes new clients. Any goroutine may use it.
type room struct {
	limit int // max-connections
	self  string
	gate  *admission.Gate
	loops loopSet
	live  *settings.Live
	loads func() *route.Loads // nil before the first report
	view  func() *control.View
}

// occupancy returns how many connections the node has, and how many it takes. A limit of 0 means any number.
func (r *room) occupancy() (used, limit uint32) {
	used = uint32(r.gate.Slots())
	cannotServe := r.loops.health().err != nil || r.live.Load().RefusesClients() != nil
	if cannotServe || r.gate.Verdict().Full {
		return used, max(used, 1)
	}
	return used, uint32(min(r.limit, math.MaxInt32))
}

// hasRoom reports whether a node wants new clients. One free place is no room, because a
// node that has no client and takes none must report a limit of 1.
func hasRoom(used, limit uint32) bool {
	return limit == 0 || used+max(1, limit/sparePart) < limit
}

// yieldsClients returns why new clients should go to another gateway, or nil.
func (r *room) yieldsClients() error {
	loads := r.loads()
	if loads == nil || hasRoom(r.occupancy()) || !anotherHasRoom(*loads, r.view(), r.self) {
		return nil
	}
	return cmp.Or(r.live.Load().RefusesClients(), errFull)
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
