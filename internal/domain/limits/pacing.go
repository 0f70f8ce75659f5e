package limits

import "time"

// Pacing of entries to a WebSocket. Its window is the bytes that may be on their way to the client.
const (
	PaceDelay     = 1500 * time.Millisecond // the window is what the link carries in this time
	PaceWindowMin = 32 << 10                // also the first window
	PaceWindowMax = 16 << 20
	PaceGrowth    = 4                 // the largest factor in one round trip
	PaceStep      = PaceWindowMin / 2 // bytes between pings, so that a full window always has one
)
