package ident

// The actors that keep reports and the audit log. API keys have a log of their own, so that a
// busy backend cannot displace the operators' entries.
const (
	JournalPrefix   = "journal:"
	ReportJournal   = JournalPrefix + "reports"
	OperatorJournal = JournalPrefix + "operators"
	APIKeyJournal   = JournalPrefix + "api-keys"
)

// TakedownJournal keeps the marks of package takedown for good.
const TakedownJournal = JournalPrefix + "takedowns"
