package limits

import "time"

// The log line "slow sends". docs/reference/slow-sends.md lists these for operators.
const (
	SlowSend        = 500 * time.Millisecond // the default of the setting slow-send
	SlowSendsEvery  = time.Second            // a node logs at most one line in this time
	SlowSendsAnswer = 2 * time.Second        // for a replica to report its waits

	SlowWaitShare = 20                     // a leader keeps the waits that exceed this fraction of slow-send
	SlowWaits     = 8192                   // that a node keeps; it drops the oldest
	WaitSampling  = 5 * time.Millisecond   // between a loop's checks of what its shards wait for
	LoopStall     = 100 * time.Millisecond // a loop that is this late for such a check has stalled
)
