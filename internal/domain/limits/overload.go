package limits

import "time"

// What keeps an overloaded cluster working; see docs/internals/overload.md.
const (
	PeerTime     = 20 * time.Millisecond // of one round, for reliable messages from other nodes
	LoopBacklog  = 2048                  // inputs from other nodes in a loop's queue; further ones wait before it
	AttachWindow = 256                   // unanswered hellos of one loop, and as many reattachments and watches
	HelloWait    = 2 * time.Second       // for a place in that window
	AcceptWait   = 5 * time.Second       // for a turn in the accept queue; the SDKs give up after 10 to 15 s
)

// A loop passes on one disconnect in each SlowDisconnect, while DisconnectBacklog inputs wait for another
// loop, or a leader on another node reports a delay of DisconnectDelay.
const (
	SlowDisconnect    = time.Millisecond
	DisconnectBacklog = 128
	DisconnectDelay   = 50 * time.Millisecond
)

// QueuedAttaches is the part of AttachWindow for sessions that attach again in their turn. The rest is for those that are hurried.
const QueuedAttaches = AttachWindow / 8

// QueuedWatches is the same for watches. It is larger, because a user looks at each.
const QueuedWatches = AttachWindow / 2
