package node

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/request"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// firstNode is the number of the node that creates a cluster.
const firstNode = 1

// openCluster loads the last known view and starts listening for other nodes.
func (n *Node) openCluster() error {
	c := n.cfg.Place
	var err error
	n.agent, err = agent.New(agent.Config{
		Dir: n.dir, Mux: n.mux, Version: n.cfg.Version, Zone: c.Zone, Roles: c.Roles, Addresses: c.addresses(), ReplaceAfter: c.ReplaceAfter,
		Name: n.nodeName(), Expect: n.cfg.expectedNodes(), Create: n.createCluster, Lookup: n.cfg.Bootstrap.lookup,
		RemoveGatewaysAfter: n.cfg.Bootstrap.RemoveGatewaysAfter, Light: n.light(),
		Post: n.first.conns.Post, Go: n.running.Go, Fail: n.fail, Log: n.cfg.Log, Registry: n.registry, Meter: n.meter,
		OnView:  func(v *control.View) { n.live.observe(v); n.shardCount.Store(v.Shards) },
		OnLeave: n.disconnectClients,
		// A session does not remember its key, and a stolen key signs tokens that never expire.
		OnKeyRetired: n.disconnectClients,
		Settings:     &n.live,
	})
	if errors.Is(err, agent.ErrNoGossipAddress) {
		return &Fault{[]string{"gossip"}, err.Error()}
	}
	if err != nil {
		return err
	}
	if n.live.open(n); n.agent.Standalone() {
		return nil
	}
	return n.connect()
}

// disconnectClients starts to send all clients away, as a drain does.
func (n *Node) disconnectClients() {
	n.running.Go(func() { n.redirectClients(time.Now().Add(n.cfg.DrainTimeout)) })
}

// Joined returns a channel that is closed once the node has created or joined a
// cluster, in this run or an earlier one.
func (n *Node) Joined() <-chan struct{} { return n.agent.Joined() }

// join asks the cluster to admit this node, now that clients can connect.
func (n *Node) join() error {
	url := n.clientURL(n.agent.Host())
	if !n.first.conns.Post(func() { n.agent.Join(url) }) {
		return errors.New("node: cannot join the cluster: the event loop is not accepting work")
	}
	return nil
}

// clientURL returns the URL that other nodes give to clients for this node.
func (n *Node) clientURL(host string) string {
	if n.cfg.PublicURL != "" {
		return n.cfg.PublicURL
	}
	if n.cfg.ACME.enabled() { // the certificate is not valid for the node's own address
		return "wss://" + n.cfg.ACME.Domains[0] + "/v1/ws"
	}
	scheme := "ws"
	if n.TLS() {
		scheme = "wss"
	}
	at, err := netip.ParseAddrPort(n.clientListener.Addr().String())
	if err != nil {
		return ""
	}
	if !at.Addr().IsUnspecified() {
		host = at.Addr().String()
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(int(at.Port()))) + "/v1/ws"
}

// Removed returns a channel that is closed when the cluster has permanently removed
// this node and no longer needs its data. The caller should then call Drain.
func (n *Node) Removed() <-chan struct{} { return n.agent.Removed() }

// openRouter builds the router, which knows no shards until startRouting.
func (n *Node) openRouter() {
	var loops []route.Loop
	for _, l := range n.loops {
		loops = append(loops, route.Loop{Local: l.shards, Follows: l.followedLeader, Wake: l.wake})
	}
	n.hub = route.NewHub(route.Config{
		Incarnation: n.dir.Incarnation(), ShardOf: n.shardOf, Now: time.Now,
		Members: n.agent.Members(func() uint16 { return n.first.idPrefix().Node() }), Load: n.load,
		Relayed: n.agent.Relayed, Log: n.cfg.Log.With("part", "route"), Metrics: route.NewMetrics(n.registry),
	}, loops, len(n.shardLoops))
	n.hub.UseMux(n.mux)
	for i, l := range n.loops {
		l.port = n.hub.Port(i)
	}
	n.requests = request.NewTable(n.sharedIDPrefix.Load, n.first.conns.Post, n.first.port.Tell)
	n.startRouting()
}

// tickCluster runs with the first loop's Raft tick. If beats is set, that tick sent heartbeats.
func (n *Node) tickCluster(now time.Time, beats bool) {
	n.agent.Tick(now)
	n.startRouting()
	n.hub.With(func(x *route.Router) {
		if beats {
			x.Piggyback()
		}
		x.Tick()
	})
}

// startRouting sets the prefix of this node's connection ids as soon as its number
// and the shard count are known. Until then the node refuses connections.
func (n *Node) startRouting() {
	number, shards := n.dir.Number(), n.shardCount.Load()
	if number == 0 && n.dir.Origin() == datadir.Creates {
		number = firstNode
	}
	if n.sharedIDPrefix.Load() != nil || number == 0 || shards == 0 {
		return
	}
	prefix := route.NewIDPrefix(number, n.dir.Incarnation())
	n.hub.With(func(x *route.Router) {
		x.Open(prefix, shards)
		n.sharedIDPrefix.Store(&prefix)
	})
}

// followedLeader returns the leader that the local replica of a shard follows. The
// router trusts that as much as the leader's own heartbeat.
func (l *loop) followedLeader(shard uint32) (number uint16, term uint64, ok bool) {
	g := l.replicas.RaftGroup(shard)
	if g == nil {
		return 0, 0, false
	}
	node, term, ok := g.LiveLeader()
	if !ok {
		return 0, 0, false
	}
	m, ok := l.node.agent.View().Node(node)
	return m.Number, term, ok
}
