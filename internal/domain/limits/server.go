package limits

import "time"

// The server API.
const (
	APIKeys     = 100    // valid keys of a cluster
	APIKeyName  = 128    // bytes
	ServerRate  = 5000   // default: requests a second, for one key on one node
	ServerBurst = 10_000 // default

	// ServerWindows is how many idempotency windows the server API has for one sender and
	// conversation. It is part of the stored format.
	ServerWindows = 16

	// APIKeyCache is how long a node uses the keys that it has read from the meta group.
	APIKeyCache = 500 * time.Millisecond
)
