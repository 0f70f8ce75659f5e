package target

import (
	"context"
	"errors"
	"slices"
)

// StartGateway starts a gateway for a cluster with SelfConfig.Joinable, and waits until it is
// ready. The caller closes it, or appends it to Others.
func (n *Node) StartGateway(ctx context.Context) (*Node, error) {
	if n.own == nil || n.own.next.Binary == "" {
		return nil, errors.New("target: only a cluster started by the bench itself may get gateways")
	}
	cfg := n.own.next
	cfg.Extra = append(slices.Clone(cfg.Extra), "--roles", "gateway")
	cfg.earlier = len(n.All())
	return Self(ctx, cfg)
}
