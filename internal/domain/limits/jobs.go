package limits

import "time"

// Job queues. The sizes are for one shard.
const (
	JobOverhead   = 128            // what a job counts beyond its row
	JobLife       = 24 * time.Hour // of a push, and of an event while webhooks are off
	JobTimeout    = 15 * time.Second
	JobBackoff    = time.Second // before the first retry; it doubles with each
	JobBackoffMax = time.Minute
	JobsPerTick   = 256      // jobs of one queue that a shard reads, and deletes, in one tick
	WebhookQueue  = 16 << 20 // by default; beyond it, messages for bots are refused
	// WebhookBacklog is a threshold for the bytes of webhook events queued in all shards that one node leads. Once the
	// threshold is reached, new messages are refused while the disks are nearly full.
	WebhookBacklog    = 16 << 20
	WebhookWindow     = 256 // the oldest jobs, which are in memory and may run
	WebhookWindowSize = 1 << 20
	FailedWindowSize  = 256 << 10 // of the webhooks that were set aside
	FailedBackoffMax  = time.Hour
	PushQueue         = 4 << 20 // all of it is in memory
)

// Concurrent attempts of one node.
const (
	WebhookWorkers            = 128
	FailedWorkers             = 8
	PushWorkers               = 512
	PushWorkersPerDestination = 64
)

// Webhooks.
const (
	WebhookUsers    = 1024            // users named in webhook-users
	WebhookResponse = 64 << 10        // bytes of a response that are read
	WebhookPresence = 5 * time.Minute // the life of user.online and user.offline
)
