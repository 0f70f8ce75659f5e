package directory

import (
	"sync"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// shardsAtOnce bounds one call's requests in flight.
const shardsAtOnce = 64

type shardResult[T any] struct {
	value T
	fault *nodepb.Fault
}

// inShards calls ask concurrently for the shards from first to last, but for shardsAtOnce at
// most. It returns their results in order.
func inShards[T any](first, last uint32, ask func(shard uint32) (T, *nodepb.Fault)) []shardResult[T] {
	results := make([]shardResult[T], min(last-first+1, shardsAtOnce))
	var asks sync.WaitGroup
	for i := range results {
		asks.Go(func() { results[i].value, results[i].fault = ask(first + uint32(i)) })
	}
	asks.Wait()
	return results
}
