package session

import (
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/cost"
)

// Costs in the units of package cost. Each byte of a message costs one unit.
const (
	frameCost      = 512                // each frame, however small
	tokensPerFrame = 16                 // expensive tokens that cost as much as a frame, see frames.Decoder.Tokens
	sendCost       = 8 << 10            // the average send that the budget allows at the full send rate
	brokenFactor   = 32                 // multiplies a message with a broken frame, whose diagnosis takes several passes
	errorCost      = 16 << 10           // each error response
	watchCost      = 8 << 10            // each user who starts or stops being watched: a call to an actor
	unfinishedCost = 4 * limits.Message // a connection that ends within a message
	malformedCost  = limits.Message     // a session closed for a protocol error: another will follow

	// maxDebt is the cost of the most expensive message. No client is paused for longer than it
	// takes to repay that.
	maxDebt = brokenFactor * limits.Message
)

// costLimit sizes a device's budget so that it covers the frame rate, and the send rate for
// sends of a common size. The defaults give 1 MiB a second and 4 MiB at once.
func (l Limits) costLimit() cost.Limit {
	return cost.Limit{
		PerSecond: max(l.Frames.PerSecond*frameCost, l.Sends.PerSecond*sendCost),
		Burst:     max(float64(l.Frames.Burst)*frameCost, limits.Message),
		MaxDebt:   maxDebt,
	}
}

// avoidable reports whether an error is the client's fault, and not the node's or the
// recipient's.
func avoidable(code fault.Code) bool {
	switch code {
	case fault.InvalidArgument, fault.PayloadTooLarge, fault.RateLimited, fault.NotFound, fault.PermissionDenied:
		return true
	default:
		return false
	}
}

// Costs of WebSocket frames that complete no message, see Overhead.
const (
	overheadCost  = 16  // units for one frame
	overheadFree  = 8   // so few frames cost less than the read that brought them
	overheadFlood = 256 // frames beyond this many in one read are a penalty
)

// anonymousLimit sizes the budget of a connection before hello. The burst
// covers a hello with the longest token in fragments of one byte.
var anonymousLimit = cost.Limit{PerSecond: 32 << 10, Burst: (limits.Token + 1<<10) * overheadCost, MaxDebt: maxDebt}

// Overhead charges for the non-final and control WebSocket frames that one read
// brought, and pauses reading if that overdraws the budget. Such frames count in
// no rate limit, and a million of them fit into a few megabytes.
func (g *Gateway) Overhead(conn uint64, frames int) {
	if frames <= overheadFree {
		return // in particular, a heartbeat does not wake a hibernated session
	}
	s := g.table.find(conn)
	if s == nil || s.ended() {
		return
	}
	g.readClock()
	b, limit := g.throttle.budget(s)
	flood := max(0, frames-overheadFlood)
	b.Penalize(g.at, float64(flood*overheadCost), g.throttle.offenders, limit)
	if b.Charge(g.at, float64((frames-flood)*overheadCost), limit) {
		g.throttle.pause(s)
	}
}

// Unfinished charges a device whose connection ends within a message, or with invalid data,
// that had to be read. The charge takes effect in its next session. Closed follows.
func (g *Gateway) Unfinished(conn uint64) {
	if s := g.table.find(conn); s != nil && s.user != "" {
		g.readClock()
		g.throttle.penalize(s, unfinishedCost)
	}
}
