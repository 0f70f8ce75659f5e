package node

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/node/internal/redirect"
)

const (
	// balancerNotice is how long a load balancer may take to notice that /servingz fails. The guides promise 10 s.
	balancerNotice = 10*time.Second + 500*time.Millisecond
	// lastUpgrades lets the WebSockets that were accepted last reach their loops, so that the drain finds them.
	lastUpgrades = 500 * time.Millisecond
)

// balancer is what a node knows of a load balancer in front of it. Until that has noticed a drain, it
// would send the node's clients straight back. So the node keeps them meanwhile, and accepts new ones.
type balancer struct {
	probedAt  atomic.Pointer[time.Time] // the last request for /servingz
	noticesBy atomic.Pointer[time.Time] // in this drain; nil without a balancer
}

// answer notes a request to /servingz, and returns the verdict for it.
func (b *balancer) answer(serving func() error) error {
	b.probedAt.Store(new(time.Now()))
	return serving()
}

// isPresent reports whether something polls /servingz, or other nodes have this node's URL.
func (b *balancer) isPresent(to redirect.Cluster) bool {
	if at := b.probedAt.Load(); at != nil && time.Since(*at) < balancerNotice {
		return true
	}
	return to.OwnURL != "" && slices.ContainsFunc(to.Nodes, func(n redirect.Node) bool { return n.URL == to.OwnURL })
}

func (b *balancer) mayStillSendClients() bool {
	by := b.noticesBy.Load()
	return by != nil && time.Now().Before(*by)
}

// expectBalancer starts the time in which a load balancer notices a drain. It comes before the node fails its probes.
func (d *drainer) expectBalancer() {
	if d.reason() != nil {
		return
	}
	var by *time.Time
	if d.balancer.isPresent(d.destinations()) {
		by = new(time.Now().Add(min(balancerNotice, d.limit/3)))
	}
	d.balancer.noticesBy.Store(by)
}

// awaitBalancer waits until a load balancer sends no more clients here, unless no client would go through it to another node.
func (d *drainer) awaitBalancer() {
	if by := d.balancer.noticesBy.Load(); by != nil {
		d.loops.await(by.Add(lastUpgrades), d.redirectsNobody)
		d.balancer.noticesBy.CompareAndSwap(by, nil)
	}
}

// leave returns the function to call when the node learns of its removal, at which point its health probes start to
// fail. The function gives the load balancer time to notice the failing probes, and then disconnects the clients.
func (d *drainer) leave(node string) func() {
	return func() {
		d.spawn(func() {
			if d.balancer.isPresent(d.destinations()) {
				d.loops.await(time.Now().Add(balancerNotice+lastUpgrades), func(*loop) bool {
					me, member := d.view().Node(node)
					return !member || me.State != control.Leaving
				})
			}
			// Disconnect the clients unless the removal was cancelled in the meantime.
			if me, member := d.view().Node(node); !member || me.State == control.Leaving {
				d.disconnectClients()
			}
		})
	}
}

// refusesWebSockets reports whether the drain has reached the point from which the node takes no new client.
func (d *drainer) refusesWebSockets() bool {
	return d.reason() != nil && !d.balancer.mayStillSendClients()
}
