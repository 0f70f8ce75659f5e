package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node/settings"
)

// A load balancer must keep a node that lacks only some leaders, and drop one that is drained.
func TestServingIgnoresPartialOutages(t *testing.T) {
	n := &Node{cfg: settings.DefaultConfig()}
	n.room.loads = n.routing.loads.Load
	n.readiness.Store(&readiness{errNotLeading, true, time.Now()})
	if ready, serving := n.Ready(), n.servingClients(); !errors.Is(ready, errNotLeading) || serving != nil {
		t.Errorf("ready: %v, serving: %v", ready, serving)
	}
	n.drain.drained.Store(true)
	if err := n.serving(); !errors.Is(err, errDrained) {
		t.Errorf("drained: %v", err)
	}
}

// An embedder's first request follows WaitReady, also when the node first has to replay its log.
func TestWaitReadyReturnsWhenTheNodeServes(t *testing.T) {
	t.Parallel()
	w, data := &testCluster{t: t}, t.TempDir()
	for range 2 {
		n := start(t, func(c *Config) { c.Data = data })
		if err := n.WaitReady(patientContext(t)); err != nil {
			t.Error(err)
		}
		if err := n.Ready(); err != nil {
			t.Errorf("not ready after WaitReady: %v", err)
		}
		w.end(n)
	}
}

// WaitReady must not outwait a node that will never serve, and must say why it gives up.
func TestWaitReadySaysWhyItGivesUp(t *testing.T) {
	t.Parallel()
	absentCluster := func() *testCluster { return &testCluster{t: t, seed: nettest.FreeAddress(t)} }

	w := absentCluster()
	n := w.start(t.TempDir(), nil)
	waittest.Until(t, "the node looks for its cluster", func() bool { return errors.Is(n.Ready(), agent.ErrJoining) })
	brief, cancel := context.WithTimeout(t.Context(), 3*readyPoll)
	defer cancel()
	if err := n.WaitReady(brief); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, agent.ErrJoining) {
		t.Errorf("at the deadline: %v", err)
	}

	waited := make(chan error)
	go func() { waited <- n.WaitReady(patientContext(t)) }()
	w.end(n)
	if err := <-waited; !errors.Is(err, errStopped) {
		t.Errorf("during Drain: %v", err)
	}

	w = absentCluster()
	n = w.start(t.TempDir(), nil)
	fatal := errors.New("the disk is gone")
	go n.fail(fatal)
	if err := n.WaitReady(patientContext(t)); !errors.Is(err, fatal) || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after a fatal error: %v", err)
	}
	w.end(n)
}

func patientContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}
