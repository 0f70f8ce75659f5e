package rest

import (
	"sync"
	"sync/atomic"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const (
	// parallelAsks bounds one call's requests in flight. A page takes one round, and the largest group 16.
	parallelAsks = limits.PageEntries
	// AsksPerToken is how many requests to actors count as one in the device's rate limit.
	AsksPerToken = 4
)

// ForEach charges the device for n actor requests, and runs them with InParallel.
func (c *Call) ForEach(n int, ask func(i int) *nodepb.Fault) *nodepb.Fault {
	if f := c.Charge(n / AsksPerToken); f != nil {
		return f
	}
	return c.InParallel(n, ask)
}

// InParallel runs ask for 0 to n-1 concurrently. After a fault it starts no more, waits for
// those in flight, and returns that fault.
func (c *Call) InParallel(n int, ask func(i int) *nodepb.Fault) *nodepb.Fault {
	c.Context() // the workers share it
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
