package node

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/cluster/upgrade"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// firstNode is the number of the node that creates a cluster.
const firstNode = 1

// openCluster loads the last known view and starts listening for other nodes.
func (n *Node) openCluster() error {
	c := n.cfg.Place
	var err error
	n.agent, err = agent.New(agent.Config{
		Dir: n.dir, Mux: n.mux, Version: n.cfg.Version, Zone: c.Zone, Roles: c.Roles, Addresses: n.cfg.Addresses(),
		Name: n.cfg.NodeName(n.dir.Path()), Limits: n.cfg.OwnLimits(), Light: n.first.light(),
		Stated: n.cfg.Statements(),
		Expect: n.cfg.ExpectedNodes(), Create: n.createCluster, Lookup: n.cfg.Lookup(),
		ReplaceAfter: c.ReplaceAfter, RemoveGatewaysAfter: n.cfg.Bootstrap.RemoveGatewaysAfter,
		Post: n.first.conns.Post, Go: n.running.Go, Fail: n.fail, UnexpectedTLS: n.calledWithTLS,
		OnView: n.followView, OnLeave: n.drain.leave(n.dir.Node()), Stopping: n.drain.stopping.Load,
		// A session does not remember its key, and a stolen key signs tokens that never expire.
		OnKeyRetired: n.drain.disconnectClients,
		Settings:     obeyedSettings{&n.live, n.loops, n.clock},
		Log:          n.cfg.Log, Registry: n.registry, Meter: n.meter,
	})
	if errors.Is(err, agent.ErrNoGossipAddress) {
		return &Fault{Settings: []string{"gossip"}, Problem: err.Error()}
	}
	if err != nil {
		return err
	}

	n.cluster = n.agent.Client()
	n.room = room{
		limit: n.cfg.Connections, self: n.dir.Node(), gate: n.first.conns.Gate, loops: n.loops, live: &n.live,
		loads: n.routing.loads.Load, view: n.agent.View,
	}
	n.drain = drainer{
		loops: n.loops, log: n.cfg.Log, view: n.agent.View, destinations: n.destinations, spawn: n.running.Go,
		limit: cmp.Or(n.cfg.DrainTimeout, limits.DrainLongest), timeout: cmp.Or(n.cfg.DrainTimeout, limits.DrainTimeout),
	}
	n.openSettings()
	n.warnings.Add(func() *status.Problem { return upgradeWarning(n.agent.View()) })
	if n.agent.Standalone() {
		return nil
	}
	n.checks.Add(n.agent.NameProblem)
	addClusterWarnings(&n.cfg, &n.warnings, n.agent.View, n.watcher)
	if err := n.credentials.connect(&n.cfg, n.dir, n.agent); err != nil {
		return err
	}
	if cert := n.credentials.cert; cert != nil {
		n.watcher.watch("its certificate for other nodes", cert.Reload)
	}
	n.warn(n.agent.AdvertiseWarning())
	return nil
}

// Joined returns a channel that is closed once the node has created or joined a
// cluster, in this run or an earlier one.
func (n *Node) Joined() <-chan struct{} { return n.agent.Joined() }

// AwaitsLevel returns why a node serves nobody while its cluster is below the oldest feature level
// of this version, or nil. Call it after Joined.
func (n *Node) AwaitsLevel() error { return upgrade.Waiting(n.agent.View()) }

// join asks the cluster to admit this node, now that clients can connect.
func (n *Node) join() error {
	url := n.servers.clientURL(n.agent.Host())
	if !n.first.conns.Post(func() { n.agent.Join(url) }) {
		return errors.New("node: cannot join the cluster: the event loop is not accepting work")
	}
	return nil
}

// clientURL returns the URL that other nodes give to clients for this node.
func (s *servers) clientURL(host string) string {
	if s.cfg.PublicURL != "" {
		return s.cfg.PublicURL
	}
	if s.cfg.HasACME() { // the certificate is not valid for the node's own address
		return "wss://" + s.cfg.ACME.Domains[0] + "/v1/ws"
	}
	scheme := "ws"
	if s.cfg.ClientTLS() {
		scheme = "wss"
	}
	at, err := netip.ParseAddrPort(s.clientListener.Addr().String())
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

// tickCluster runs with the first loop's Raft tick. If beats is set, that tick sent heartbeats.
func (n *Node) tickCluster(now time.Time, beats bool) {
	n.agent.Tick(now)
	n.routing.start()
	if n.live.Known() {
		n.time.LogChange()
	}
	n.routing.hub.With(func(x *route.Router) {
		if beats {
			x.Piggyback()
		}
		x.Tick()
	})
}
