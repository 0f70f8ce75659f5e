package limits

import "time"

// Search. Its effort counts the messages that it reads, or their bytes in units of SearchUnit.
const (
	SearchQuery  = 1024   // bytes
	SearchWords  = 16     // in a query
	SearchChats  = 2048   // direct chats that are merged by time; further ones follow them
	SearchUnit   = 512    // bytes
	SearchEffort = 32_768 // of one call
	SearchStep   = 512    // the effort of one request to an actor, which occupies one of the Loaders
)

// Export.
const (
	ExportEvery = time.Minute // a user's rate, after ExportBurst
	ExportBurst = 10
	Exports     = 16 // in progress on one node for users, and as many for backends
	ExportsOf   = 2  // in progress on one node for one user
)
