package limits

import "time"

// rookery ctl usage. docs/reference/usage.md lists these for operators.
const (
	UsageTime       = 2 * time.Second // for a node's search for mailboxes; half as much for its tables' indexes
	UsageMailboxes  = 10              // that the response lists
	UsageCandidates = 30              // mailboxes that look largest in the tables, and are counted first
	UsageStepRows   = 2000            // that one read counts, while it occupies one of the Loaders
	UsageStepBytes  = 2 << 20         // likewise
)
