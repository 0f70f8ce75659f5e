package node

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/api"
)

// maxAlternates is how many other nodes a redirected client is offered.
const maxAlternates = 3

// load returns what this node reports in its heartbeats.
func (n *Node) load() route.Load {
	wrongClock := n.clock.Jump() != 0 || n.clock.Overruled() // on a node that leads nothing, this call detects a jump
	draining, health := n.drain.reason() != nil, n.loops.health()
	// A node whose checkpoints fail will soon refuse writes.
	degraded := draining || wrongClock || health.checkpointErr != nil || n.live.Load().holdsUpJobs()
	load := route.Load{Connections: uint32(n.first.conns.Len()), Lag: health.lag, Degraded: degraded, Draining: draining}
	load.Standby = n.cfg.Place.Standby
	if n.agent.Level() >= feature.OverloadSignals {
		load.Overload = n.loops.overload()
	}
	return load
}

// endpoints returns where clients may connect, least loaded node first. It always
// includes this node, since the client has reached it. Any goroutine may call it.
func (r *routing) endpoints() []api.Place {
	live := r.liveNodes.Load()
	if live == nil {
		live = &[]uint16{}
	}
	return endpointsOf(*live, r.view(), r.dir.Node())
}

func endpointsOf(live []uint16, v *control.View, self string) []api.Place {
	var list []api.Place
	for _, number := range live {
		m, ok := v.Member(number)
		switch {
		case ok && m.Node == self:
			list = append(list, api.Place{Node: self})
		case ok && m.Clients != "" && m.Has(control.RoleGateway) && m.State == control.Ready:
			list = append(list, api.Place{Node: m.Node, URL: m.Clients})
		}
	}
	if !slices.ContainsFunc(list, func(p api.Place) bool { return p.Node == self }) {
		list = slices.Insert(list, 0, api.Place{Node: self})
	}
	return list
}

// destinations are the other nodes to which a drain sends clients.
type destinations struct {
	urls []string // one for each node, sorted; nodes behind one proxy have the same
	rate float64  // clients a second that the cluster takes back; above 0
}

// destinations returns where this node's clients can go now. Any goroutine may call it.
func (n *Node) destinations() destinations {
	return destinationsOf(n.routing.endpoints(), n.agent.View(), cmp.Or(n.live.Load().Conns.AcceptRate, limits.AcceptRate))
}

// destinationsOf counts on the rate at which a node admits even under load. Each hello also takes
// work on a data node, so gateways beyond the number of those add nothing.
func destinationsOf(endpoints []api.Place, v *control.View, acceptRate int) (to destinations) {
	for _, p := range endpoints {
		if p.URL != "" { // this node has none
			to.urls = append(to.urls, p.URL)
		}
	}
	slices.Sort(to.urls)

	dataNodes := 0
	if len(to.urls) > 0 { // so there is a view
		for _, m := range v.Members {
			if m.Has(control.RoleData) {
				dataNodes++
			}
		}
	}
	to.rate = float64(acceptRate) * float64(max(1, min(len(to.urls), dataNodes)))
	return to
}

// alternates returns the URLs for one client. SDKs dial the first, so each turn starts at the next node.
func (to destinations) alternates(turn int) (urls []string) {
	for i := range min(len(to.urls), maxAlternates) {
		urls = append(urls, to.urls[(turn+i)%len(to.urls)])
	}
	return urls
}
