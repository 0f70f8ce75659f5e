package api

import (
	"sync"
	"sync/atomic"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const (
	// parallelAsks bounds one call's requests in flight. The largest group takes 32 rounds.
	parallelAsks = 128
	// asksPerToken is how many of those requests count as one in the device's rate limit.
	asksPerToken = 4
)

// forEach charges the device for n actor requests, and runs them with inParallel.
func (c *call) forEach(n int, ask func(i int) *nodepb.Fault) *nodepb.Fault {
	if f := c.charge(n / asksPerToken); f != nil {
		return f
	}
	return c.inParallel(n, ask)
}

// inParallel runs ask for 0 to n-1 concurrently. After a fault it starts no more, waits for
// those in flight, and returns that fault.
func (c *call) inParallel(n int, ask func(i int) *nodepb.Fault) *nodepb.Fault {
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
