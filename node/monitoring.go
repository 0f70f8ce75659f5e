package node

import (
	"net"

	"github.com/rookery-im/rookery/transport/admin"
)

// monitoring is what the admin address and the metrics address both serve.
func (n *Node) monitoring() admin.Config {
	return admin.Config{Metrics: n.registry, Ready: n.Ready, Serving: n.serving, Warning: n.clock.Warning}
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
	s := n.server(admin.Monitoring(n.monitoring()))
	s.WriteTimeout = s.ReadTimeout
	n.running.Add(1)
	go n.serveOn(s, func() error { return s.Serve(l) })
	n.running.Go(func() {
		<-n.done
		_ = s.Close() // the node is stopping anyway
	})
	return nil
}
