package admission

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const (
	burstDivisor    = 4 // the burst is a quarter of a second's connections
	priorityDivisor = 4 // new subnets may add a quarter to the rate
	reconnectCredit = 4 // connections that one returning device lets in
	creditSeconds   = 8 // the most credit, in seconds of the rate

	loadWindow    = time.Second / 4
	loadThreshold = limits.LoadedRate / 4 // messages in loadWindow
)

// acceptLimiter is a token bucket on new connections. Accepting one costs more
// CPU than ten messages, so while established sessions are sending it allows
// Config.AcceptRate a second and leaves the rest in the accept queue. An idle
// node, such as one that has just restarted, has no limit.
//
// Many clients may also reconnect to a busy node, after a network or another
// node has failed. Unlike an attacker they authenticate, once each. So every
// returning device earns credit, and the rate multiplies with each round of hellos.
// While the node has capacity to spare, other useful connections earn credit too: see Gate.refund.
type acceptLimiter struct {
	// Immutable.
	now func() time.Time

	// Guarded by mu.
	messages    int
	windowStart time.Time

	loaded atomic.Bool

	mu        sync.Mutex // there may be several listeners
	perSecond float64
	used      float64 // tokens of the burst; negative values are credit
	at        time.Time
	priority  time.Time // when the priority connections so far are paid for
}

func newAcceptLimiter(perSecond int, now func() time.Time) *acceptLimiter {
	return &acceptLimiter{perSecond: float64(perSecond), now: now, windowStart: now()}
}

// allow takes a token, or reports that there is none.
func (a *acceptLimiter) allow() bool {
	now := a.now()
	a.mu.Lock()
	defer a.mu.Unlock()
	burst := max(1, a.perSecond/burstDivisor)
	if refill := max(0, now.Sub(a.at).Seconds()) * a.perSecond; a.used > 0 {
		a.used = max(0, a.used-refill)
	} else {
		a.used = min(0, a.used+refill) // unused credit expires
	}
	a.at = now
	if a.loaded.Load() && a.used+1 > burst {
		return false
	}
	a.used = min(a.used+1, burst)
	return true
}

// allowPriority is a second, smaller bucket for the first connection of a new
// subnet. Its burst is one second.
func (a *acceptLimiter) allowPriority() bool {
	now := a.now()
	a.mu.Lock()
	defer a.mu.Unlock()
	debt := max(0, a.priority.Sub(now))
	if debt >= time.Second {
		return false
	}
	a.priority = now.Add(debt + time.Duration(priorityDivisor*float64(time.Second)/a.perSecond))
	return true
}

// SetAcceptRate replaces Config.AcceptRate. It must be above 0.
func (g *Gate) SetAcceptRate(perSecond int) {
	g.rate.mu.Lock()
	defer g.rate.mu.Unlock()
	g.rate.perSecond = float64(perSecond)
}

// Returned raises the accept rate for a moment. The caller reports each device
// that authenticates and had not connected just before.
func (g *Gate) Returned() { g.rate.credit(reconnectCredit) }

// credit lets further connections in.
func (a *acceptLimiter) credit(conns float64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used = max(a.used-conns, -creditSeconds*a.perSecond)
}

// CountMessages reports n messages from established sessions, which decide
// whether the node is under load. Each loop calls it regularly, also with 0.
func (g *Gate) CountMessages(now time.Time, n int) {
	a := g.rate
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.messages += n; now.Sub(a.windowStart) >= loadWindow {
		a.loaded.Store(a.messages >= loadThreshold)
		a.messages, a.windowStart = 0, now
	}
}
