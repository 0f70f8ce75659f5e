package limits

import "time"

// How a gateway repeats requests while their shard changes leader.
const (
	RetryEvery          = 25 * time.Millisecond
	RetryFor            = 3 * time.Second         // a request whose shard changes leader; a send of unknown outcome is repeated until AnswerTimeout
	RetryForSessions    = 4500 * time.Millisecond // one that links a device or shuts one out, which also waits for route.LeaseEndsWithin
	RetryUnavailableFor = time.Second             // a waiting send whose shard expects no leader
	RetryBytes          = 64 << 20                // of waiting sends on one node; beyond that, clients get the refusals
)
