package target

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// Given attaches to running nodes by their admin addresses. A pid other than 0 is that of the
// first node on this machine. The caller sets the endpoints.
func Given(ctx context.Context, admins []string, credentials adminkey.Files, pid int) (*Node, error) {
	var all []*Node
	for _, address := range admins {
		n, err := attach(ctx, address, credentials)
		if err != nil {
			return nil, fmt.Errorf("--admin %s: %w", address, err)
		}
		if slices.ContainsFunc(all, func(other *Node) bool { return other.About.Node == n.About.Node }) {
			return nil, fmt.Errorf("--admin %s: an earlier address leads to the same node", address)
		}
		all = append(all, n)
	}
	first := all[0]
	if pid != 0 {
		first.About.PID, first.Here = pid, true
	}
	first.Others = all[1:]
	first.Here = !slices.ContainsFunc(all, func(n *Node) bool { return !n.Here })

	cluster, err := first.Placement(ctx)
	if err != nil {
		return nil, err
	}
	first.Cluster = cluster.Cluster
	for i, n := range all {
		switch at := slices.IndexFunc(cluster.Members, func(m Member) bool { return m.Node == n.About.Node }); {
		case at >= 0:
			n.name = fmt.Sprintf("node %d", cluster.Members[at].Number) // the name that `rookery ctl status` shows
		case i > 0:
			return nil, fmt.Errorf("--admin %s: the node is not in the cluster of %s", admins[i], admins[0])
		default:
			n.name = "the node"
		}
	}
	if len(cluster.Members) > len(all) {
		first.Uncovered = fmt.Sprintf("the cluster has %d nodes, and --admin lists only %d of them", len(cluster.Members), len(all))
	}
	return first, nil
}

func attach(ctx context.Context, address string, credentials adminkey.Files) (*Node, error) {
	access, err := credentials.Open(address)
	if err != nil {
		return nil, err
	}
	n := &Node{Admin: openAdmin(access)}
	if n.About, err = n.Admin.About(ctx); err != nil {
		return nil, err
	}
	m, err := n.Admin.Metrics(ctx)
	if err != nil {
		return nil, err
	}
	n.Here = isLocal(n.About.PID, m)
	return n, n.Ready(ctx)
}

// isLocal reports whether the local process with a node's pid is that node. In a container or on
// another machine the pid is that of a different process, and often of the bench itself.
func isLocal(pid int, m Metrics) bool {
	const apart = 0.005 // seconds: half a clock tick
	started, err := machine.StartTime(pid)
	return err == nil && pid != os.Getpid() && math.Abs(started-m[MetricStarted]) < apart
}

// The node's metrics about its own process.
const (
	MetricStarted  = "process_start_time_seconds"
	MetricCPU      = "process_cpu_seconds_total"
	metricResident = "process_resident_memory_bytes"
)

// Process returns the resources that the nodes' processes have used. For local nodes it asks the
// operating system. Otherwise, and after somebody has restarted one, it uses their metrics, which
// have no disk figures.
func (n *Node) Process(m Metrics) (machine.Process, error) {
	if n.Here {
		if p, err := n.processes(); err == nil || n.Own() {
			return p, err
		}
	}
	return machine.Process{CPU: time.Duration(m[MetricCPU] * float64(time.Second)), Resident: int64(m[metricResident])}, nil
}
