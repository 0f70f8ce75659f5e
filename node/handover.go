package node

import (
	"errors"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/transport/admin"
)

var errDrained = errors.New("the node is drained; `rookery ctl undrain` or a restart ends that")

// drainReason returns why the node sends its clients away, or nil.
func (n *Node) drainReason() error {
	switch {
	case n.draining.Load():
		return errDraining
	case n.drained.Load():
		return errDrained
	}
	return nil
}

// handOver waits until other nodes lead all Raft groups that they can. The node's heartbeats ask
// them to while it has a drainReason.
func (n *Node) handOver() {
	n.await(time.Now().Add(n.cfg.DrainTimeout/3), func(l *loop) bool {
		return n.drainReason() == nil || !l.rebalancer.CanHandOver(n.agent.View())
	})
}

// drainResult is what is left on a drained node.
type drainResult struct {
	Sessions int `json:"sessions"`
	Leads    int `json:"leads"`
}

// handleDrain adds the routes that empty a node without stopping it.
func (n *Node) handleDrain(a *admin.API) {
	a.Handle("POST /v1/drain", http.StatusOK, func(*http.Request) (any, error) {
		n.drainMu.Lock()
		defer n.drainMu.Unlock()
		until := time.Now().Add(n.cfg.DrainTimeout)
		n.drained.Store(true)
		n.handOver()
		n.redirectClients(until.Add(-n.cfg.DrainTimeout / 3))
		n.await(until, func(l *loop) bool { return l.sessions.Len()+l.sessions.PendingFinalAcks() == 0 })
		return n.leftAfterDrain()
	})
	a.Handle("DELETE /v1/drain", http.StatusNoContent, func(*http.Request) (any, error) {
		n.drainMu.Lock()
		defer n.drainMu.Unlock()
		n.drained.Store(false)
		return nil, nil
	})
}

func (n *Node) leftAfterDrain() (drainResult, error) {
	sessions, err := n.sum(func(l *loop) int { return l.sessions.Len() })
	if err != nil {
		return drainResult{}, err
	}
	leads, err := n.sum(func(l *loop) int { return l.rebalancer.Leads() })
	return drainResult{sessions, leads}, err
}
