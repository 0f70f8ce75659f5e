package settings

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// ClusterConfig says how a node finds the other nodes and how they reach it. With
// no Gossip, Peer or Join the node is standalone and does not listen for others.
type ClusterConfig struct {
	// Gossip and Peer are listen addresses (IP address and port). An empty one means
	// a free port on the other's IP address.
	Gossip, Peer string
	// Advertise is the host that other nodes connect to. It defaults to the listen
	// address.
	Advertise string
	// Join lists gossip addresses of members. A node that has any never creates a
	// cluster.
	Join []string
	// Roles holds RoleData, RoleGateway or both.
	Roles []string
	// Zone is the node's failure domain.
	Zone string
	// Standby makes a data node hand the Raft groups that it leads to other replicas, whenever one can take them.
	Standby bool
	// Key is the file of the key that encrypts gossip. Cert, CertKey and CA are the
	// files for TLS between nodes. Without Cert, they default to those in the data directory.
	Key, Cert, CertKey, CA string
	// SecretFile holds a secret from which every node derives those four.
	SecretFile string
	// Init is the gossip address of the first node of a cluster that runs its own CA, and
	// JoinToken admits another. Such nodes remember Gossip and Join.
	Init, JoinToken string
	// SharedSettings are the values that `rookery ctl status` compares between nodes.
	SharedSettings map[string]string
	// ReplaceAfter is how long a member may be down before its replicas move to
	// other nodes. Zero means never.
	ReplaceAfter time.Duration

	ownCA bool // set by resolved: the cluster runs its own CA
	// Set by resolved: the addresses that release 0.8 would have reused, and that this start lacks.
	omittedPeer, omittedAdvertise string
}

func (p ClusterConfig) addresses() agent.Addresses {
	return agent.Addresses{Gossip: p.Gossip, Peer: p.Peer, Advertise: p.Advertise, Join: p.Join}
}

func (p ClusterConfig) isGateway() bool { return slices.Contains(p.Roles, control.RoleGateway) }

func (p ClusterConfig) isDataNode() bool { return slices.Contains(p.Roles, control.RoleData) }

// check reports every fault, with the settings that cause it.
func (p ClusterConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	check(len(p.Roles) > 0, "roles", "at least one role is needed")
	for i, r := range p.Roles {
		check(!slices.Contains(p.Roles[:i], r), "roles", "%s is named twice", r)
	}
	check(len(p.Zone) <= maxZone, "zone", "is longer than %d bytes", maxZone)
	check(!p.Standby || p.isDataNode(), "standby,roles", "only a node with the role data can be a standby")
	check(len(p.Join) <= limits.Seeds, "join", "has %d addresses; the limit is %d", len(p.Join), limits.Seeds)
	p.checkEnrollment(check)
	if p.addresses().Standalone() && !p.ownCA {
		check(p.Advertise == "", "advertise,gossip,join", "a standalone node has nothing to advertise: set gossip or join too")
		return
	}
	tls := 0
	for _, file := range []string{p.Cert, p.CertKey, p.CA} {
		if file != "" {
			tls++
		}
	}
	check(tls == 0 || tls == 3, "node-cert,node-key,node-ca", "set all three or none")
	check(p.SecretFile == "" || tls == 0 && p.Key == "", "cluster-secret-file,cluster-key,node-cert,node-key,node-ca", "the secret replaces the other four settings; set either the secret or those settings")
	safe := tls == 3 && p.Key != "" || p.SecretFile != "" || p.ownCA
	for _, a := range []struct{ setting, address string }{{"gossip", p.Gossip}, {"peer", p.Peer}} {
		p.checkBind(check, a.setting, a.address, safe)
	}
	_, port := agent.SplitHost(p.Gossip)
	check(p.Gossip == "" || p.Gossip != p.Peer || port == "0", "gossip,peer", "both are %s, but each needs its own TCP port", p.Gossip)
	if p.Gossip == "" && !p.ownCA {
		beyond := slices.ContainsFunc(p.Join, func(a string) bool { return !agent.IsLoopback(a) })
		check(!beyond, "gossip,join", "to join a node on another machine, set gossip to an address of this machine that the other node can reach")
	}
	if p.Advertise != "" {
		host, port := agent.SplitHost(p.Advertise)
		check(host != "", "advertise", "%q names no host", p.Advertise)
		ip, err := netip.ParseAddr(host)
		check(safe || err != nil || ip.IsLoopback(), "advertise,cluster-key,node-cert,node-key,node-ca",
			needsCredentials, host)
		_, gossip := agent.SplitHost(p.Gossip)
		_, peer := agent.SplitHost(p.Peer)
		check(port == "" || port == gossip || port == peer, "advertise", "port %s is neither the gossip port nor the peer port; give only the host", port)
	}
}

const maxZone = 64

const needsCredentials = "%s is not a loopback address: a cluster on several machines needs a cluster key and TLS " +
	"(to join a cluster, or if this node has lost its data directory, set join-token from `rookery ctl join-token` on a member; " +
	"for a new cluster, run `rookery init` once with these settings, or use cluster-secret-file or rookery tls init)"

func (p ClusterConfig) checkBind(check func(ok bool, settings, problem string, args ...any), setting, address string, safe bool) {
	if address == "" {
		return
	}
	bind, err := netip.ParseAddrPort(address)
	check(err == nil, setting, "%q is not an IP address and port such as 127.0.0.1:7946", address)
	if err != nil {
		return
	}
	check(bind.Addr().IsLoopback() || safe, setting+",cluster-key,node-cert,node-key,node-ca",
		needsCredentials, address)
	check(!bind.Addr().IsUnspecified() || p.Advertise != "", setting+",advertise", "%s listens on all interfaces; set advertise to the host that other nodes should connect to", address)
}

// credentials loads the gossip key and the node's certificate. Each is nil if its
// setting is empty.
func (p ClusterConfig) credentials() (key []byte, cert *certs.Pair, err error) {
	var keyErr, certErr error
	if p.Key != "" {
		key, keyErr = ReadKey(p.Key)
	}
	if p.Cert != "" {
		cert, certErr = certs.Load(p.Cert, p.CertKey, p.CA)
	}
	return key, cert, errors.Join(keyErr, certErr)
}

const maxKeyFile = 4 << 10

// ReadKey reads the gossip key: 32 bytes in base64.
func ReadKey(file string) ([]byte, error) {
	text, err := plaintext.ReadFile(file, maxKeyFile)
	if err != nil {
		return nil, fmt.Errorf("cluster-key: %w", err)
	}
	key, err := plaintext.Base64(plaintext.Unquote(string(text)))
	if err != nil || len(key) != 32 {
		return nil, fmt.Errorf("cluster-key: %s does not hold 32 bytes in base64", file)
	}
	return key, nil
}

func clusterRows() []Setting {
	place := func(c *Config) *ClusterConfig { return &c.Place }
	return []Setting{{
		Name: "gossip", Scope: Machine, Doc: "UDP and TCP address for cluster discovery. An address other than loopback requires cluster credentials (see docs/operators/certificates.md). If this setting is empty but `join` or `peer` is set, the node picks a free loopback port. If all three settings are empty, the node runs standalone",
		kind: address(func(c *Config) *string { return &place(c).Gossip }, "an IP:port such as 127.0.0.1:7946", isEmpty),
	}, {
		Name: "peer", Scope: Machine, Doc: "Address for connections between nodes. In a cluster that uses join tokens, the default is the gossip port plus one. In other clusters, the default is a free port on the gossip host",
		kind: address(func(c *Config) *string { return &place(c).Peer }, "an IP:port such as 127.0.0.1:7947", isEmpty),
	}, {
		Name: "advertise", Scope: Machine, Doc: "Host that other nodes use to reach this node's gossip and peer ports. The default is the host in the `gossip` and `peer` settings",
		kind: text(func(c *Config) *string { return &place(c).Advertise }, "a host"),
	}, {
		Name: "join", Scope: Machine, Doc: "Gossip addresses of the cluster to join. The list may include this node's own address. A node with this setting creates a new cluster only if bootstrap-expect is also set",
		kind: list(func(c *Config) *[]string { return &place(c).Join }, hostPort()),
	}, {
		Name: "roles", Scope: Machine, Doc: "Roles of this node. A data node stores users and messages. A gateway accepts client connections",
		kind: list(func(c *Config) *[]string { return &place(c).Roles }, word("a list of data, gateway", control.RoleData, control.RoleGateway)), byDefault: []string{control.RoleData, control.RoleGateway},
	}, {
		Name: "zone", Scope: Machine, Doc: "Failure domain of this node, such as a rack. Replicas are spread across zones",
		kind: text(func(c *Config) *string { return &place(c).Zone }, "up to 64 bytes"),
	}, {
		Name: "standby", Scope: Machine, Doc: "Make this node a standby, which stores replicas and votes, but transfers leadership to another replica whenever possible. Use it for a data node in a distant region (see docs/operators/regions.md)",
		kind: boolean(func(c *Config) *bool { return &place(c).Standby }),
	}, {
		Name: "cluster-secret-file", Scope: Machine, Doc: "File with a secret that all nodes share. Each node derives the gossip key and its own certificate from the secret. Use at least 32 random characters, such as the output of `openssl rand -base64 32`",
		kind: file(func(c *Config) *string { return &place(c).SecretFile }),
	}, {
		Name: "cluster-key", Scope: Machine, Doc: "File with the gossip encryption key that all nodes share. The key is 32 bytes in base64, and is generated by `rookery tls init`",
		kind: file(func(c *Config) *string { return &place(c).Key }),
	}, {
		Name: "node-cert", Scope: Machine, Doc: "This node's certificate (PEM), as generated by `rookery tls node`. If empty, the node uses the files in the `tls` subdirectory of its data directory",
		kind: file(func(c *Config) *string { return &place(c).Cert }),
	}, {
		Name: "node-key", Scope: Machine, Doc: "Private key for node-cert",
		kind: file(func(c *Config) *string { return &place(c).CertKey }),
	}, {
		Name: "node-ca", Scope: Machine, Doc: "The cluster's CA certificate",
		kind: file(func(c *Config) *string { return &place(c).CA }),
	}, {
		Name: "replace-after", Scope: Service, Doc: "How long a node may be down before its replicas are moved to other nodes. Replicas move only if enough other nodes exist. 0 means never",
		kind: scalar(func(c *Config) *time.Duration { return &place(c).ReplaceAfter }, least(duration(), 0)), byDefault: limits.ReplaceAfter, zero: isOff,
		usedBy: dataNodes, safer: service.Larger, failsSafely: true,
	}}
}
