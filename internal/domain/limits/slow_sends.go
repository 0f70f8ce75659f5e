package limits

import "time"

// Limits of the log line "slow sends". docs/reference/slow-sends.md lists them for operators.
const (
	SlowSend        = 500 * time.Millisecond // the default of the setting slow-send
	SlowSendsEvery  = time.Second            // a node logs at most one line in this time
	SlowSendsAnswer = 2 * time.Second        // how long a replica has to report its waits

	SlowWaitShare = 20                     // a leader records a wait that exceeds slow-send divided by this number
	SlowWaits     = 8192                   // waits that a node keeps; it drops the oldest
	WaitSampling  = 5 * time.Millisecond   // interval at which a loop checks what its shards are waiting for
	LoopStall     = 100 * time.Millisecond // a loop counts as stalled if its WaitSampling check is this late
)
