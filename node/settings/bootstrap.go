package settings

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/membership"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

func bootstrapRows() []Setting {
	return []Setting{{
		Name: "bootstrap-expect", Scope: Machine, Doc: "Number of empty data nodes that must find each other before they create a new cluster. The nodes create a cluster only if they find no existing cluster at the `join` addresses. Set the number to more than half of all data nodes (see docs/operators/bootstrap.md). 0 disables automatic bootstrapping",
		kind: scalar(func(c *Config) *int { return &c.Bootstrap.Expect }, within(number[int](), 0, limits.Seeds)), isStrict: true,
	}, {
		Name: "node-name", Scope: Machine, Doc: "Stable name of this machine or pod. If a node starts with an empty data directory and a dead node has the same name, the new node replaces the dead node. If bootstrap-expect is set, the default is derived from the host name and the gossip address",
		kind: text(func(c *Config) *string { return &c.Bootstrap.NodeName }, "up to 64 bytes"),
	}, {
		Name: "remove-gateways-after", Scope: Service, Doc: "How long a gateway-only node may be down before it is removed from the cluster. A removed gateway can rejoin when it comes back. 0 means never",
		kind: scalar(func(c *Config) *time.Duration { return &c.Bootstrap.RemoveGatewaysAfter }, least(duration(), 0)), byDefault: 10 * time.Minute, zero: isOff,
		usedBy: dataNodes, safer: service.Larger, failsSafely: true,
	}}
}

// BootstrapConfig lets a cluster form and replace its members without an operator.
type BootstrapConfig struct {
	// Expect is how many empty data nodes together create a cluster if they find none at
	// the join addresses. With zero, a node that has join addresses only joins.
	Expect int
	// NodeName outlives the data directory. A new node replaces the member with its name.
	NodeName string
	// RemoveGatewaysAfter is how long a member without the data role may be down. Zero
	// means for ever.
	RemoveGatewaysAfter time.Duration

	lookup membership.Lookup // for tests: replaces DNS
}

func (b BootstrapConfig) check(p ClusterConfig, check func(ok bool, settings, problem string, args ...any)) {
	check(b.Expect <= 1 || len(p.Join) > 0, "bootstrap-expect,join", "set join to the gossip addresses of the data nodes, or to a DNS name that lists them")
	check(b.Expect == 0 || !p.ownCA, "bootstrap-expect", "cannot be used in a cluster with init-cluster and join tokens, which already has a first node; use cluster-secret-file instead")
	check(len(b.NodeName) <= control.MaxName && utf8.ValidString(b.NodeName), "node-name", "must be UTF-8 of at most %d bytes", control.MaxName)
}

// ExpectedNodes returns bootstrap-expect, or 0 if this node takes no part in an election.
func (c Config) ExpectedNodes() int {
	if !c.Place.isDataNode() || len(c.Place.Join) == 0 {
		return 0
	}
	return c.Bootstrap.Expect
}

// NodeName returns node-name. Its default with bootstrap-expect is made of what no two
// running nodes share: the host and its gossip address or, without a fixed port, its
// data directory.
func (c Config) NodeName(data string) string {
	if b := c.Bootstrap; b.NodeName != "" || b.Expect == 0 {
		return b.NodeName
	}
	host, _ := os.Hostname() // the rest is distinct without it
	place := []string{host, c.Place.Gossip, c.Place.Advertise}
	if _, port := agent.SplitHost(c.Place.Gossip); port == "" || port == "0" {
		place = append(place, data)
	}
	sum := sha256.Sum256([]byte(strings.Join(place, "\n")))
	return fmt.Sprintf("%s-%x", strings.ToValidUTF8(host[:min(len(host), 48)], ""), sum[:6])
}
