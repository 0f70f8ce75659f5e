package node

import (
	"fmt"
	"sync"
	"time"

	"github.com/rookery-im/rookery/node/internal/redirect"
)

const (
	waitsForBalancer = "the load balancer may need 10 s to notice the drain"
	waitsForRoom     = "the other nodes are full; add a node, or raise their max-connections"
	waitsForArrivals = "the disconnected clients are not reconnecting to the other nodes; check those nodes' public-url and the load balancer"

	lastNodeWarning = "no other node accepts clients, so all clients are offline until one does"
	overflowWarning = "drain-timeout expired while waiting for capacity, and %d clients were disconnected although the other nodes are full"
)

// redirectClients sends the clients away, and logs what holds that up.
func (d *drainer) redirectClients(until time.Time, wanted func() bool) {
	transit := &redirect.Transit{}
	d.transit.Store(transit)

	ended := make(chan struct{})
	var logging sync.WaitGroup
	logging.Go(func() { d.logWaits(ended) })
	d.loops.redirectClients(until, d.destinations, transit, wanted)
	close(ended)
	logging.Wait()

	if n := transit.Overflows(); n > 0 {
		d.log.Warn(fmt.Sprintf(overflowWarning, n))
	}
}

// logWaits logs each reason once.
func (d *drainer) logWaits(ended <-chan struct{}) {
	check := time.NewTicker(time.Second)
	defer check.Stop()
	logged := map[string]bool{}
	for {
		select {
		case <-ended:
			return
		case <-check.C:
		}
		if why := d.whyWaiting(); why != "" && !logged[why] {
			logged[why] = true
			d.log.Warn("the drain is waiting; the node keeps serving its remaining clients", "reason", why, "clients", d.loops[0].conns.Len())
		}
	}
}

// whyWaiting returns why the clients stay or leave slowly, or "".
func (d *drainer) whyWaiting() string {
	switch transit := d.transit.Load(); {
	case d.balancer.noticesBy.Load() != nil:
		return waitsForBalancer
	case transit == nil:
	case transit.Full():
		return waitsForRoom
	case transit.Missing():
		return waitsForArrivals
	}
	return ""
}

// warning returns why clients of this drain have nowhere to go, or "".
func (d *drainer) warning() string {
	if len(d.destinations().Nodes) == 0 {
		return lastNodeWarning
	}
	if transit := d.transit.Load(); transit != nil && transit.Overflows() > 0 {
		return fmt.Sprintf(overflowWarning, transit.Overflows())
	}
	return ""
}
