package limits

import "math"

// NoHistoryQuota is the default of history-quota, which no history reaches.
const NoHistoryQuota = math.MaxInt64

// History.
const (
	HistoryPage     = 50   // messages in a page, by default; PageEntries at most
	HistoryScanRows = 2048 // that a page reads in one direction
	HistoryScanSize = 4 << 20
	HistorySameID   = 16 // messages with one id, in one direction of a conversation

	// The CONTROL messages that are kept with one message, besides its edit.
	HistoryControls     = 256
	HistoryControlBytes = 32 << 10

	// The conversation list reads its last messages in parts, and ends a page after so many bytes.
	HistoryLastPart  = 32
	HistoryLastBytes = 1 << 20

	// What one step deletes.
	HistoryExpireRecords = 128
	HistoryPurgeRows     = 512
)
