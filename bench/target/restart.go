package target

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"time"
)

// healthyTimeout is how long a cluster may take to be healthy again after a node's start.
const healthyTimeout = 3 * time.Minute

// All returns the node and the others of its cluster.
func (n *Node) All() []*Node { return append([]*Node{n}, n.Others...) }

// Terminate sends SIGTERM to a node of our own, and waits until it has moved its clients and exited.
func (n *Node) Terminate(ctx context.Context) error {
	if n.own == nil {
		return errNotOwn
	}
	n.own.asked.Store(true)
	if err := n.own.process.Process.Signal(syscall.SIGTERM); err != nil {
		return fmt.Errorf("target: stop the node: %w", err)
	}

	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-n.own.ended:
	}
	if !n.own.process.ProcessState.Success() {
		return n.own.endError()
	}
	return nil
}

// AwaitHealthy waits until the node reports its cluster as OK, so that any node may be stopped.
func (n *Node) AwaitHealthy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healthyTimeout)
	defer cancel()
	for {
		var status struct {
			OK bool `json:"ok"`
		}
		err := n.do(ctx, http.MethodGet, "/v1/status", nil, &status)
		if err == nil && status.OK {
			return nil
		}

		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("target: the cluster's status did not become OK: %w", ctx.Err()), err)
		case <-time.After(time.Second):
		}
	}
}
