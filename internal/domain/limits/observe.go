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
	ConnectionRows        = 10_000 // in a listing; also counts
	ConnectionCounts      = 1000   // that a node reports at least, so that the sums of all nodes are right
	ConnectionStep        = 2048   // connections that a loop describes in one round; see BenchmarkListing
	RecentCloses          = 8192   // of each of three kinds, on each loop
	CloseReason           = 123    // bytes that are kept, as in a close frame
	ClientNames           = 4096   // distinct names of clients among the sessions of one loop

	TraceDefault = time.Minute
	TraceMax     = time.Hour
	TraceEvery   = 200 * time.Millisecond // a node passes on its events, or shows that it is alive
	TraceEvents  = 1000                   // that it keeps until then; it drops and counts the others
	TraceLookups = 256                    // entries that one step reads for their ids
	TraceStall   = 10 * time.Second       // a reader that takes nothing for this long ends its trace
)

// The debug archive. docs/reference/admin-api.md lists these too.
const (
	DebugCPUProfile  = 2 * time.Second
	DebugCollect     = 8 * time.Second // for one node's files; above AnswerTimeout, so that a failed status gives its own cause
	DebugStatusNodes = 3               // that add their status, besides the asked node; each status asks every member
	DebugLogBytes    = 512 << 10       // of recent log lines on a node; slow sends get as much again
	DebugLogLine     = 16 << 10
)
