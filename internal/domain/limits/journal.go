package limits

import "time"

// Reports and the audit log.
const (
	JournalBytes = 256 << 20 // of open reports, and of each audit log
	JournalPage  = 1000      // records
	JournalTrim  = 256       // records that one step deletes

	AuditSearchPages = 32 // of each journal, that one request for a user's entries reads

	ReportReason   = 1000 // characters
	ReportMessages = 20
	ReportPayloads = 64 << 10        // bytes in one report
	ReportsPerDay  = 20              // by one account
	ReportRetry    = time.Hour       // for which a repeat is a retry, even if the report has been resolved
	ReportCopies   = 64              // stored messages and edits with which one quote is compared
	ReportCheck    = 2 * time.Second // for which a report waits for that comparison
	ReportLife     = 90 * 24 * time.Hour

	AuditLife       = 365 * 24 * time.Hour
	AuditWait       = time.Second // for the cluster, before entries go to the node's disk
	AuditBatchBytes = 32 << 10    // after which a batch takes no further entry
	AuditSpooled    = 10_000      // batches on a node's disk
	AuditValue      = 256         // bytes of one id in an entry
)

// A list of takedowns.
const (
	TakedownMarks     = 1_000_000
	TakedownListBytes = 64 << 20
	TakedownListWait  = 2 * time.Second // of a takedown, for a node to store the list
)
