package api

import (
	"sync"
	"sync/atomic"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const (
	// parallelAsks bounds one call's requests in flight. The largest group takes 32 rounds.
	parallelAsks = 128
	// asksPerToken is how many of those requests count as one in the device's rate limit.
	asksPerToken = 4
)

// forEach charges the device for n actor requests, and runs them with inParallel.
func (a *API) forEach(c *call, n int, ask func(i int) *nodepb.Fault) *nodepb.Fault {
	if f := a.charge(c, n/asksPerToken); f != nil {
		return f
	}
	return inParallel(c, n, ask)
}

// inParallel runs ask for 0 to n-1 concurrently. After a fault it starts no more, waits for
// those in flight, and returns that fault.
func inParallel(c *call, n int, ask func(i int) *nodepb.Fault) *nodepb.Fault {
	c.context() // the workers share it
	var workers sync.WaitGroup
	var taken atomic.Int64
	var first atomic.Pointer[nodepb.Fault]
	for range min(n, parallelAsks) {
		workers.Go(func() {
			for first.Load() == nil {
				i := int(taken.Add(1)) - 1
				if i >= n {
					return
				}
				first.CompareAndSwap(nil, ask(i))
			}
		})
	}
	workers.Wait()
	return first.Load()
}

// charge adds to the weight that a call paid when it was authenticated. A retry pays that
// weight again, so the sum must fit the burst, and the retry time must cover both.
func (a *API) charge(c *call, weight int) *nodepb.Fault {
	if c.server() {
		return a.chargeServer(c, weight)
	}
	weight = min(weight, a.live.Load().RequestsBurst-c.weight)
	if weight <= 0 {
		return nil
	}
	ok, wait := a.devices.AllowN(c.caller, weight)
	wait += time.Duration(float64(c.weight) / a.live.Load().RequestsPerSecond * float64(time.Second))
	if !a.allowed(c, ok, wait) {
		return limited(wait, "too many requests from this device")
	}
	return nil
}
