package settings

import (
	"time"

	"github.com/rookery-im/rookery/internal/limits"
)

func bootstrap() []Setting {
	return []Setting{{
		Name: "bootstrap-expect", Scope: Machine, Doc: "Number of empty data nodes that together create a cluster if join leads to none. Use more than half of all data nodes (see docs/operators/bootstrap.md). 0 turns this off",
		kind: scalar(func(c *Config) *int { return &c.Node.Bootstrap.Expect }, within(number[int](), 0, limits.Seeds)),
	}, {
		Name: "node-name", Scope: Machine, Doc: "Stable name of this machine or pod. A node with an empty data directory replaces the dead member of that name. With bootstrap-expect, the default is derived from the host name and gossip address",
		kind: text(func(c *Config) *string { return &c.Node.Bootstrap.NodeName }, "up to 64 bytes"),
	}, {
		Name: "remove-gateways-after", Scope: Service, Doc: "Downtime after which a node without the data role is removed. It is admitted again if it returns. 0 means never",
		kind: scalar(func(c *Config) *time.Duration { return &c.Node.Bootstrap.RemoveGatewaysAfter }, least(duration(), 0)),
	}}
}
