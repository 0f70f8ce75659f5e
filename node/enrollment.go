package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/cluster/membership"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// defaultGossipPort is for an init-cluster address without a port.
const defaultGossipPort = 7946

// resolved returns the configuration, completed from the data directory.
func (p ClusterConfig) resolved(data string) ClusterConfig {
	dir := enroll.In(data)
	switch {
	case p.SecretFile != "" || p.Cert != "":
	case dir.Has(enroll.CertFile) && !dir.Has(enroll.AddressFile): // from `rookery tls`
		if !dir.Has(enroll.AutoFile) {
			break
		}
		p.Key, p.CA = cmp.Or(p.Key, dir.Path(enroll.GossipKeyFile)), cmp.Or(p.CA, dir.Path(enroll.CAFile))
		p.Cert, p.CertKey = dir.Path(enroll.CertFile), cmp.Or(p.CertKey, dir.Path(enroll.KeyFile))
	case p.Init != "" || p.JoinToken != "" || dir.Has(enroll.AddressFile):
		last, _ := dir.Addresses() // Look reports the error
		p = p.withAddresses(last)
		p.ownCA = true
	}
	return p
}

// withAddresses fills in the gossip and join addresses of the last start. A missing peer address is the port after gossip's.
func (p ClusterConfig) withAddresses(last enroll.Addresses) ClusterConfig {
	if at, err := initAddress(p.Init); err == nil {
		p.Gossip = cmp.Or(p.Gossip, at.String())
	}
	p.Gossip = cmp.Or(p.Gossip, last.Gossip)
	if len(p.Join) == 0 && p.Init == "" {
		p.Join = last.Join
	}

	if p.Gossip == last.Gossip && p.Peer == "" && last.Peer != nextPort(p.Gossip) {
		p.omittedPeer = last.Peer
	}
	if p.Gossip == last.Gossip && p.Advertise == "" {
		p.omittedAdvertise = last.Advertise
	}
	p.Peer = cmp.Or(p.Peer, nextPort(p.Gossip))
	return p
}

// nextPort returns the address with the following port. A free port stays one, and an invalid address gives "".
func nextPort(address string) string {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return ""
	}
	if at.Port() != 0 {
		at = netip.AddrPortFrom(at.Addr(), at.Port()+1)
	}
	return at.String()
}

// addressesToRemember returns the addresses that a token gives, because later starts have no token.
func (p ClusterConfig) addressesToRemember() enroll.Addresses {
	return enroll.Addresses{Gossip: p.Gossip, Join: p.Join}
}

func initAddress(text string) (netip.AddrPort, error) {
	if ip, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return netip.AddrPortFrom(ip, defaultGossipPort), nil
	}
	return netip.ParseAddrPort(text)
}

func (p ClusterConfig) checkEnrollment(check func(ok bool, settings, problem string, args ...any)) {
	const otherwise = "this node has cluster-secret-file or a certificate from `rookery tls`; such nodes use gossip and join instead"
	if p.Init != "" {
		_, err := initAddress(p.Init)
		check(err == nil, "init-cluster", "give the IP address at which other nodes reach this machine, such as 10.0.0.1 or 10.0.0.1:7946")
		check(p.JoinToken == "" && len(p.Join) == 0, "init-cluster,join-token,join", "only the first node has init-cluster, and it joins no other; to join, remove init-cluster")
		check(p.ownCA, "init-cluster", otherwise)
	}
	if p.JoinToken != "" {
		_, err := enroll.ParseToken(p.JoinToken)
		check(err == nil, "join-token", "%v", err)
		check(p.ownCA, "join-token", otherwise)
	}
	check(!p.ownCA || p.Key == "", "cluster-key", "a cluster that was started with init-cluster distributes its own key")

	// With other addresses, a member could be cut off by a firewall or NAT, or listen on another network.
	const omitted = "this node last ran with --%[1]s %[2]s, and no longer remembers that. Give --%[1]s %[2]s at every start, " +
		"or put it into the configuration file. If the address has changed, give the new one"
	check(p.omittedPeer == "", "peer", omitted, "peer", p.omittedPeer)
	check(p.omittedAdvertise == "", "advertise", omitted, "advertise", p.omittedAdvertise)
}

// useJoinToken gets a new node's credentials and addresses, or checks that it may do without. It
// runs before the data directory records a start, so that a failure leaves the directory usable.
func (c *Config) useJoinToken(data *datadir.Dir) error {
	p, dir := c.Place, enroll.In(c.Data)
	if err := c.checkAllowedRoles(); err != nil {
		return err
	}
	if p.JoinToken == "" {
		return c.checkVacant(data)
	}
	token, err := enroll.ParseToken(p.JoinToken)
	if err != nil || dir.JoinedWith(token) {
		return err
	}
	if !data.New() || data.Number() != 0 { // a gateway has no store, and stays New
		return &Fault{[]string{"join-token"}, c.Data + " has been used without this token's cluster. To join it, start with an empty data directory; to run as before, leave the token out"}
	}
	if err := dir.Join(context.Background(), token, data.Node(), p.isDataNode(), p.addressesToRemember()); err != nil {
		return fmt.Errorf("join-token: %w\nCheck that these addresses can be reached, or get a new token with `rookery ctl join-token`. "+
			"If this node has lost its data directory, also `rookery ctl node remove` the old member", err)
	}
	c.Place = p.resolved(c.Data)
	return nil
}

// checkAllowedRoles refuses the role data on a node that has joined as a gateway, as the cluster would.
func (c *Config) checkAllowedRoles() error {
	if c.Place.ownCA && c.Place.isDataNode() && enroll.In(c.Data).GatewayOnly() {
		return &Fault{[]string{"roles"}, enroll.ErrGatewayOnly.Error()}
	}
	return nil
}

// connectWithOwnCA is connect for a cluster that runs its own CA.
func (c *credentials) connectWithOwnCA(cfg *Config, data *datadir.Dir, a *agent.Agent) error {
	p, dir, log := cfg.Place, enroll.In(cfg.Data), cfg.Log.With("part", "enroll")
	at := p.addressesToRemember()
	switch v := a.View(); {
	case p.Init != "" && (v == nil || len(v.Members) == 1):
		created, err := dir.Init(data.Cluster(), data.Node(), at)
		if err != nil {
			return err
		}
		if created {
			log.Info("created the cluster's certificate authority", "dir", dir)
		}
	case !dir.Has(enroll.CertFile):
		return errors.New(dir.Path(enroll.CertFile) + " is missing. Only the sole node of a cluster can create it, with `rookery init`. " +
			"Start another node as before, or with an empty data directory and --join-token")
	case p.Init != "":
		log.Warn("replace init-cluster with gossip in this node's settings: if its data directory were lost while the other nodes are down, it would create a second cluster")
	}
	var err error
	c.enroll, err = enroll.Open(enroll.Config{
		Dir: dir, Data: p.isDataNode(), Cluster: a.Client(), Log: log,
		Alive: func() []membership.Member { return a.Gossip().Members() },
	})
	if err != nil {
		return err
	}
	c.cert = c.enroll.Cert
	if checkCertificate(c.cert, cfg.Data, data.Node(), data.Cluster()) != nil {
		return fmt.Errorf("%s belongs to another node or cluster; start with an empty data directory, and --join-token or `rookery init`", dir)
	}
	key, err := readKey(dir.Path(enroll.GossipKeyFile))
	if err != nil {
		return err
	}
	links := &agent.TLS{
		Cluster: c.cert.Cluster, Config: c.enroll.TLS(), OtherProtocol: c.enroll.Serve, Own: c.cert, Verify: c.enroll.Verify,
	}
	if err := a.Connect(key, links); errors.Is(err, datadir.ErrCopy) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w (--gossip and --peer choose other addresses)", err)
	}
	if p.isGateway() && cfg.PublicURL == "" && agent.IsLoopback(cfg.Listen) && !agent.IsLoopback(a.Host()) {
		log.Warn("clients on other machines cannot reach this node; set listen or public-url", "listen", cfg.Listen)
	}
	return dir.SetAddresses(at)
}

// JoinAddresses returns where the node looks for its cluster. A token or the data directory may
// have given them.
func (n *Node) JoinAddresses() []string { return n.cfg.Place.Join }
