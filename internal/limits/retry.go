package limits

import "time"

// How a gateway repeats requests while their shard changes leader.
const (
	RetryEvery = 25 * time.Millisecond
	RetryFor   = time.Second // a refused request; a send of unknown outcome is repeated until AnswerTimeout
	RetryBytes = 64 << 20    // of waiting sends on one node; beyond that, clients get the refusals
)
