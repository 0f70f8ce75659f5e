package limits

import "time"

// Looking at actors. docs/reference/admin-api.md lists these for operators.
const (
	Observers      = 4               // traces on one node at once; also measurements, and inspections
	ObserveTimeout = 4 * time.Second // for a node's answer

	TopDefault     = 5 * time.Second
	TopMax         = 20 * time.Second // below MediaStall, after which a silent tunnel is closed
	TopRowsDefault = 10
	TopRows        = 100     // of each list
	TopActors      = 1 << 16 // that one node tells apart in one measurement; also senders

	ShowRows         = 50_000   // after which an inspection stops counting
	ShowBytes        = 32 << 20 // likewise
	ShowBranchShare  = 16       // a branch gets this fraction of both
	ShowShardsAtOnce = 8

	ConnectionRowsDefault = 100
	ConnectionRows        = 10_000 // connections or counts in one listing
	// ConnectionCounts is how many counts each node may report even if the query's limit is lower. The extra counts make the
	// totals over all nodes more accurate.
	ConnectionCounts = 1000
	ConnectionStep   = 2048 // connections that an event loop lists in one iteration; see BenchmarkListing
	RecentCloses     = 8192 // closed connections that each loop keeps, for each of three kinds of close
	CloseReason      = 123  // bytes of a close reason that are kept, as in a close frame
	ClientNames      = 4096 // distinct client names among the sessions of one loop

	ListingMax      = 20 * time.Second // how much longer than ObserveTimeout a listing of connections may take while it advances
	ListingProgress = time.Second      // how often a node reports that its listing advances

	TraceDefault = time.Minute
	TraceMax     = time.Hour
	TraceEvery   = 200 * time.Millisecond // a node passes on its events, or shows that it is alive
	TraceEvents  = 1000                   // that it keeps until then; it drops and counts the others
	TraceLookups = 256                    // entries that one step reads for their ids
	TraceStall   = 10 * time.Second       // a reader that takes nothing for this long ends its trace
)

// Limits of the debug archive. docs/reference/admin-api.md also lists them.
const (
	DebugCPUProfile = 2 * time.Second
	// DebugCollect is the time limit for collecting one node's files. It is longer than AnswerTimeout, so that a status
	// request that fails reports its own error instead of this timeout.
	DebugCollect = 8 * time.Second
	// DebugStatusNodes is how many nodes add their status to the archive, besides the node that received the request. The
	// number is small because building a status queries every member.
	DebugStatusNodes = 3
	DebugLogBytes    = 512 << 10 // bytes of recent log lines per node; slow sends have a second buffer of this size
	DebugLogLine     = 16 << 10
)
