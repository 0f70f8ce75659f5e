package route

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// Gateways exchange no heartbeats, yet send clients to each other. So the leaders of the
// first relayShards shards list the maxRelayed least loaded ones in their own heartbeats.
const relayShards, maxRelayed = 3, 32

// relayLoads completes a heartbeat that already lists this node's shards.
func (x *Router) relayLoads(b *wirepb.Heartbeat) {
	if x.cfg.Relayed == nil || len(b.GetShards()) == 0 || b.GetShards()[0] > relayShards {
		return
	}
	b.Drains = x.drainsHeard()
	for _, number := range x.LiveNodes() {
		if len(b.GetGateways()) < maxRelayed && x.cfg.Relayed(number) {
			l := x.directory.nodes[number].load
			b.Gateways = append(b.Gateways, &wirepb.GatewayLoad{
				Number: uint32(number), Connections: l.Connections, Lag: uint32(l.Lag.Microseconds()),
				HelloTime: uint32(l.HelloTime.Microseconds()), MaxConnections: l.MaxConnections,
			})
		}
	}
}

// learnLoads records the relayed loads of the members that send this node no heartbeats.
func (x *Router) learnLoads(gateways []*wirepb.GatewayLoad) {
	for _, g := range gateways {
		number := uint16(g.GetNumber())
		if id, ok := x.cfg.Members.Node(number); ok && number != x.self && !slices.Contains(x.cfg.Members.Others(), id) {
			x.directory.SetLoad(number, Load{
				Connections: g.GetConnections(), Lag: time.Duration(g.GetLag()) * time.Microsecond,
				HelloTime: time.Duration(g.GetHelloTime()) * time.Microsecond, MaxConnections: g.GetMaxConnections(),
			}, x.cfg.Now())
			x.directory.nodes[number].lastMessage = x.cfg.Now() // or the end of its own heartbeats would be logged as a failure
		}
	}
}

// drainsHeard counts the nodes whose own heartbeats say that they are redirecting clients.
func (x *Router) drainsHeard() (drains uint32) {
	now := x.cfg.Now()
	for number, n := range x.directory.nodes {
		if n.load.Draining && n.load.Connections > 0 && !x.directory.Suspect(number, now) {
			drains++
		}
	}
	return drains
}

// Loads is what the nodes have reported.
type Loads struct {
	ByNode  map[uint16]Load // of the LiveNodes
	Running []uint16        // the nodes with a recent heartbeat, including those that drain
	Drains  uint32          // nodes that are redirecting their clients to those
}

// Loads returns a copy of the latest reports.
func (x *Router) Loads() Loads {
	all := Loads{ByNode: map[uint16]Load{}, Running: x.directory.Nodes(x.cfg.Now()), Drains: x.drainsHeard()}
	for _, number := range x.LiveNodes() {
		load := x.directory.nodes[number].load
		all.ByNode[number], all.Drains = load, max(all.Drains, load.drains)
	}
	return all
}

// queueing reports whether work waits on this node, or did at its last heartbeat. Gateways then
// need one with every tick, or their limits would swing.
func (x *Router) queueing() bool {
	last := x.directory.nodes[x.self]
	return last != nil && x.cfg.Load != nil && last.load.Overload.Worst(x.cfg.Load().Overload).Delay > 0
}

// LeadersOverload returns the worst signal of the other nodes that lead shards. All of them
// count for every send, whose receipts, copies and members may be in any shard.
func (x *Router) LeadersOverload() (worst overload.Signal) {
	now := x.cfg.Now()
	for shard := uint32(1); shard <= x.cfg.Shards; shard++ {
		if number, _, ok := x.directory.Leader(shard, now); ok && number != x.self && !x.directory.Suspect(number, now) {
			worst = worst.Worst(x.directory.nodes[number].load.Overload)
		}
	}
	return worst
}
