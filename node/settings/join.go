package settings

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/persistence/datadir"
)

func joiningRows() []Setting {
	return []Setting{{
		Name: "init-cluster", Scope: Machine, Doc: "Create a cluster with this node as its first member, at the given IP address. Other nodes then join with tokens. Gossip (node discovery) uses the port in the address, or 7946 by default. Connections between nodes use the gossip port plus one. The setting is needed only at the first start (see docs/operators/cluster.md)",
		kind: text(func(c *Config) *string { return &c.Place.Init }, "an IP address such as 10.0.0.1"),
	}, {
		Name: "join-token", Scope: Machine, Doc: "Token for joining a cluster, as printed by `rookery ctl join-token`. The token is needed only at the first start. The node never prints or logs it",
		kind: hidden(func(c *Config) *string { return &c.Place.JoinToken }, "a token"),
	}}
}

// hidden is the kind of a secret. It shows only that it is set.
func hidden(at field[string], values string) kind {
	return quoted(scalar(at, form[string]{values, func(s string) (string, error) { return s, nil }, func(s string) string {
		if s == "" {
			return ""
		}
		return "(hidden)"
	}}))
}

// checkEmptyToken refuses --join-token "$TOKEN" with an unset variable, which would create a cluster.
func (l *loader) checkEmptyToken() Faults {
	if from := l.from["join-token"]; strings.HasPrefix(from.spelling, "-") && l.Config.Node.Place.JoinToken == "" {
		return Faults{{Settings: []string{"join-token"}, text: from.spelling + ": the token is empty; `rookery ctl join-token` prints one"}}
	}
	return nil
}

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
		check(p.JoinToken == "" && len(p.Join) == 0, "init-cluster,join-token,join", "init-cluster is only for the first node, which does not join another node; to join a cluster, remove init-cluster")
		check(p.ownCA, "init-cluster", otherwise)
	}
	if p.JoinToken != "" {
		_, err := enroll.ParseToken(p.JoinToken)
		check(err == nil, "join-token", "%v", err)
		check(p.ownCA, "join-token", otherwise)
	}
	check(!p.ownCA || p.Key == "", "cluster-key", "a cluster that was started with init-cluster distributes its own key")

	// With other addresses, a member could be cut off by a firewall or NAT, or listen on another network.
	const omitted = "this node last ran with --%[1]s %[2]s, but that value is no longer stored in the data directory. Give --%[1]s %[2]s at every start, " +
		"or put it into the configuration file. If the address has changed, give the new one"
	check(p.omittedPeer == "", "peer", omitted, "peer", p.omittedPeer)
	check(p.omittedAdvertise == "", "advertise", omitted, "advertise", p.omittedAdvertise)
}

// UseJoinToken gets a new node's credentials and addresses, or checks that it may do without. It
// runs before the data directory records a start, so that a failure leaves the directory usable.
func (c *Config) UseJoinToken(data *datadir.Dir) error {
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
		return &Fault{[]string{"join-token"}, c.Data + " has already been used outside this token's cluster. To join the cluster, start with an empty data directory; to run as before, remove the token"}
	}
	if err := dir.Join(context.Background(), token, data.Node(), p.isDataNode(), p.addressesToRemember()); err != nil {
		return fmt.Errorf("join-token: %w\nCheck that these addresses can be reached, or get a new token with `rookery ctl join-token`. "+
			"If this node has lost its data directory, also remove the old member with `rookery ctl node remove`", err)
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

// checkVacant keeps a member that has lost its data directory from creating a second cluster. It
// runs before the directory records a start. A restored directory is not new, and a cluster
// without TLS is on one machine, where gossip or calledWithTLS finds the mistake within seconds.
func (c *Config) checkVacant(data *datadir.Dir) error {
	if err := enroll.In(c.Data).CheckNotSecond(); err != nil {
		return err
	}
	p := c.Place
	_, port := agent.SplitHost(p.Peer)
	creates := data.New() && data.Number() == 0 && len(p.Join) == 0
	hasTLS := p.ownCA || p.SecretFile != "" || p.Cert != ""
	hasFixedPort := port != "" && port != "0"
	if !creates || !hasTLS || !hasFixedPort {
		return nil
	}
	c.Log.Info("checking that no cluster has a member at this address before creating one", "peer", p.Peer)
	return enroll.In(c.Data).CheckVacant(p.Peer)
}
