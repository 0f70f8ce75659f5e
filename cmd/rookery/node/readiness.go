package node

import (
	"cmp"
	"errors"
	"time"
)

var (
	errNotLeading = errors.New("a shard has no leader yet")
	errNoGateway  = errors.New("this node does not have the role gateway")
	errLeaving    = errors.New("this node is leaving its cluster")
	errDraining   = errors.New("the node is draining")
	errStalled    = errors.New("the event loop is stalled, perhaps waiting for the disk")
)

// readiness is the loop's latest verdict.
type readiness struct {
	err     error // why the node is not ready
	partial bool  // it serves clients despite err
	at      time.Time
}

// stallTimeout is how old the loop's verdict may be before the node counts as not
// ready. The loop may be waiting for a disk that neither answers nor fails.
const stallTimeout = 5 * time.Second

// Ready returns nil if the node is healthy and serves every shard, and the reason otherwise.
func (n *Node) Ready() error { return n.verdict(*n.readiness.Load()) }

// serving is Ready without the faults that another node would not spare a client: some shards
// without a leader, and a failed checkpoint.
func (n *Node) serving() error {
	r := *n.readiness.Load()
	if r.partial {
		r.err = nil
	}
	return n.verdict(r)
}

// servingClients is serving for the client address.
func (n *Node) servingClients() error {
	if !n.cfg.Place.isGateway() {
		return errNoGateway
	}
	return n.serving()
}

// verdict adds to the loop's verdict what the loop does not know.
func (n *Node) verdict(r readiness) error {
	if err := cmp.Or(n.drainReason(), n.Err(), r.err); err != nil {
		return err
	}
	if !r.at.IsZero() && time.Since(r.at) > stallTimeout {
		return errStalled
	}
	if n.keys == nil {
		return nil
	}
	return n.keys.Ready()
}
