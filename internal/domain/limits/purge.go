package limits

import "time"

// Purging a user.
const (
	PurgeDelay      = time.Second // after the ban, for the sends that were on their way
	PurgeWorkers    = 4           // purges that one node runs at once
	PurgeActors     = 1024        // that one request looks at for recipients
	PurgeRecipients = 64          // that one such request returns
	PurgeChats      = 8           // that one purge works on at once
	PurgeRemovals   = 32          // in flight in one of them
	PurgeRetries    = 40          // of a refused removal, before the whole job is retried
	PurgePause      = 250 * time.Millisecond
)
