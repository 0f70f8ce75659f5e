package limits

import "time"

// Limits of the command "rookery ctl usage". docs/reference/usage.md lists these for operators.
const (
	UsageTime       = 2 * time.Second // time limit of a node's mailbox search; reading its tables' indexes gets half as long
	UsageMailboxes  = 10              // mailboxes that the response lists
	UsageCandidates = 30              // mailboxes that look largest in the tables, and are counted first
	UsageStepRows   = 2000            // rows that one read counts while it occupies one of the Loaders
	UsageStepBytes  = 2 << 20         // bytes that one such read counts
)
