package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/transport/admission"
)

// busyDelay is the wait from which a saturated loop has no capacity for more connections. It is
// well below the wait at which sends are refused.
const busyDelay = 50 * time.Millisecond

// hasSpareCapacity judges a loop by its utilization and its signal. Neither is enough alone: a loop
// that batches is busy long before it is full, and a slow disk or network delays an idle one.
func hasSpareCapacity(utilization float64, signal overload.Signal) bool {
	return signal.Limit == overload.None && (utilization <= saturated || signal.Wait() < busyDelay)
}

// paceAccepts lets the accept rate rise while the loop has spare capacity, unless the operator has stated it.
func (l *loop) paceAccepts(signal overload.Signal) {
	signal.Delay = max(signal.Delay, l.worked) // the signal leaves out the wait of short queues
	mayRise := !l.settings.Load().AcceptRateStated && hasSpareCapacity(l.utilization, signal)
	l.conns.Gate.WithholdRefunds(l.index, !mayRise)
}

// admissionProblem reports a node that refuses new clients. Only a full one fails its probe: see yieldsClients. A backlog
// often meets all nodes at once, and a load balancer that removed one would only add its clients to the backlog of the others.
func admissionProblem(gate *admission.Gate) *status.Problem {
	if gate.Verdict().Full {
		return &status.Problem{
			Kind: "admission", Cause: "it refuses new clients, because the heartbeats of more clients would overload its CPU",
			Next: "Existing clients stay connected, and new clients try other nodes, so do not restart it. Add nodes or cores, or set a longer heartbeat.",
		}
	}
	if !gate.ShutOut() {
		return nil
	}
	return &status.Problem{
		Kind: "admission", Cause: "many new clients cannot connect",
		Next: "Clients retry, so do not restart the node. If this persists, check its accept-rate and max-connections, or add nodes; " +
			"rookery_transport_dropped_total shows the reason.",
	}
}

func registerAdmissionMetrics(r prometheus.Registerer, gate *admission.Gate) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rookery_transport_clients_shut_out", Help: "1 while many new clients are unable to connect. It stays 0 during a connection flood if clients can still connect.",
	}, func() float64 {
		if gate.ShutOut() {
			return 1
		}
		return 0
	}))
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rookery_transport_heartbeat_load", Help: "Fraction of the busiest event loop's time that is needed for client heartbeats. At 0.6 or above, the node refuses new clients. Linux only.",
	}, func() float64 { return gate.Verdict().Load }))
}
