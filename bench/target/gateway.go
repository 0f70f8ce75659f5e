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
	return Self(ctx, cfg)
}

// KillAll kills the nodes of our own cluster, which is much faster than draining their sessions.
// Close still reports those that had ended by themselves.
func (n *Node) KillAll() (err error) {
	if n.own == nil {
		return errNotOwn
	}
	select {
	case <-n.own.ended:
	default:
		err = n.Kill()
	}
	for _, other := range n.Others {
		err = errors.Join(err, other.KillAll())
	}
	return err
}
