package limits

import "time"

// Limits of the command "rookery ctl usage". docs/reference/usage.md lists these for operators.
const (
	UsageTime       = 2 * time.Second // time limit of a node's mailbox search; sampling the table indexes may take half as long
	UsageMailboxes  = 10              // mailboxes that the response lists
	UsageCandidates = 30              // mailboxes that are counted first, because the table indexes suggest they are the largest
	UsageStepRows   = 2000            // maximum rows in one step of the search; a step occupies one of the Loaders
	UsageStepBytes  = 2 << 20         // maximum bytes in one step of the search
)
