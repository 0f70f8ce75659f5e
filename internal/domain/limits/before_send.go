package limits

import "time"

// The before-send hook.
const (
	BeforeSendTimeout     = 1500 * time.Millisecond // default
	BeforeSendTimeoutMax  = 30 * time.Second
	BeforeSendConnections = 512
	BeforeSendResponse    = 128 << 10 // fits a payload in base64
	BeforeSendReason      = 1024      // bytes; the rest is cut off

	// An open call counts as its message's size plus BeforeSendCall.
	BeforeSendCall      = 16 << 10
	BeforeSendBytes     = 64 << 20 // of a node's open calls; also of the sends that wait in its sessions
	BeforeSendUserBytes = 8 << 20  // of one user's open calls

	// A rewritten payload is kept for repeated sends during the rest of its period, and the next.
	RewritePeriod   = 15 * 24 * time.Hour
	RewritesPerTick = 64 // that an actor deletes
)
