package node

import (
	"errors"
	"testing"
	"time"
)

// A load balancer must keep a node that lacks only some leaders, and drop one that is drained.
func TestServingIgnoresPartialOutages(t *testing.T) {
	n := &Node{cfg: DefaultConfig()}
	n.live.Store(&liveConfig{})
	n.readiness.Store(&readiness{errNotLeading, true, time.Now()})
	if ready, serving := n.Ready(), n.servingClients(); !errors.Is(ready, errNotLeading) || serving != nil {
		t.Errorf("ready: %v, serving: %v", ready, serving)
	}
	n.drain.drained.Store(true)
	if err := n.serving(); !errors.Is(err, errDrained) {
		t.Errorf("drained: %v", err)
	}
}
