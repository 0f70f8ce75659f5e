package limits

import "time"

// Removing a message for everyone, and reading a group's log.
const (
	LogScanEntries = 16384 // of a group's log, in one query
	LogScanBytes   = 16 << 20
	RemovalEdits   = 4096            // that one entry of a group's log erases
	RemovalFormer  = 1024            // former members that one such entry names
	RemovalsStored = 1024            // of a group, to refuse their late edits without a history
	HiddenMessages = 1024            // that a member has deleted from its own view of a group
	RemovalWait    = 2 * time.Second // for a group's branches, before the removal is answered anyway
	RemovalsRecent = 256             // that a group remembers, or lets wait
	RemovalShares  = 2               // a sender's share of a mailbox is this many times larger for removals
)
