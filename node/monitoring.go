package node

import (
	"net"

	"github.com/rookery-im/rookery/transport/admin"
)

// monitoring is what the admin address and the metrics address both serve.
func (n *Node) monitoring() admin.Config {
	return admin.Config{Metrics: n.registry, Healthy: n.stuck.err, Ready: n.Ready, Serving: n.answerBalancer, Warning: n.time.WhyPaused}
}

// serveMetrics serves the metrics address, if there is one, until the loop ends. So the
// probes still answer while the node shuts down.
func (n *Node) serveMetrics() error {
	if n.cfg.MetricsListen == "" {
		return nil
	}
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
