package node

import (
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/transport/admin"
)

// monitoring is what the admin address and the metrics address both serve.
func (n *Node) monitoring() admin.Config {
	serving := n.servingClients
	if !n.cfg.IsGateway() {
		serving = func() error { return n.drain.balancer.answer(n.serving) }
	}
	return admin.Config{Metrics: n.registry, Healthy: n.stuck.err, Ready: n.Ready, Serving: serving, Warning: n.time.WhyPaused}
}

// retryMissingEvery is how often a node tries again what it has started without.
const retryMissingEvery = 2 * time.Second

// serveMetrics serves the metrics address, if there is one, until the loop ends. So the
// probes still answer while the node shuts down. A restart goes on without the address.
func (n *Node) serveMetrics() error {
	if n.cfg.MetricsListen == "" {
		return nil
	}
	listen := func() error {
		l, err := net.Listen("tcp", n.cfg.MetricsListen)
		if err != nil {
			return wrap("metrics-listen", err)
		}
		n.cfg.Log.Info("serving metrics and probes", "address", l.Addr().String())
		server := n.servers.newServer(admin.Monitoring(n.monitoring()))
		server.WriteTimeout = server.ReadTimeout
		n.running.Add(1)
		go n.serveOn(func() error { return server.Serve(l) })
		n.running.Go(func() {
			<-n.done
			_ = server.Close() // the node is stopping anyway
		})
		return nil
	}
	err := listen()
	if err == nil || !n.isRestart {
		return err
	}

	n.cfg.Log.Error("starting without the metrics address; the node keeps retrying", "err", err)
	var problem atomic.Pointer[status.Problem]
	problem.Store(&status.Problem{Kind: "metrics", Cause: fmt.Sprintf("it serves no metrics (%v)", err), Next: "Free that address; the node keeps retrying."})
	n.checks.Add(problem.Load)
	n.running.Go(func() {
		defer problem.Store(nil)
		for {
			select {
			case <-n.done:
				return
			case <-time.After(retryMissingEvery):
			}
			if listen() == nil {
				return
			}
		}
	})
	return nil
}
