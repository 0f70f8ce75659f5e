// Package cost limits how much of the event loop's time one client may use.
//
// Rate limits refuse requests, but to read and refuse a request is work too,
// and WebSocket fragments and pings are not requests at all. So the caller
// charges all work done for a client to one Budget, and stops reading from the
// client while that is overdrawn. Nothing is refused and nothing is lost.
//
// One unit is about the cost of reading one byte of a well-formed message. The
// package is pure: the caller passes in the time.
package cost

import "time"

// Limit is the size of a budget, in units.
type Limit struct {
	PerSecond float64 // the refill rate
	Burst     float64 // what can be spent at once without being overdrawn
	MaxDebt   float64 // charges beyond Burst+MaxDebt are dropped, which bounds a pause
}

// RefillTime is the longest time that a budget takes to become full again.
func (l Limit) RefillTime() time.Duration {
	return time.Duration((l.Burst + l.MaxDebt) / l.PerSecond * float64(time.Second))
}

// Budget is a token bucket that can be overdrawn, because the cost of work is
// known only once it is done. The zero value is full.
type Budget struct {
	spent     float64
	penalties float64 // the part of spent that came from Penalize
	at        time.Time
	offender  bool // penalties have been most of spent ever since the budget was overdrawn
	warned    bool // see Warn
}

// Charge spends units and reports whether the budget is now overdrawn.
func (b *Budget) Charge(now time.Time, units float64, l Limit) (overdrawn bool) {
	left := max(0, b.spent-max(0, now.Sub(b.at).Seconds())*l.PerSecond)
	if left < b.spent {
		b.penalties *= left / b.spent
	}
	b.spent = min(left+units, l.Burst+l.MaxDebt)
	b.penalties = min(b.penalties, b.spent)
	b.offender = b.penalties > b.spent/2 && (b.offender || b.spent > l.Burst)
	b.warned = b.warned && b.offender
	b.at = now
	return b.spent > l.Burst
}

// Penalize charges for work that the client could have avoided, such as a
// malformed frame.
//
// Accounts are cheap, so a budget for each would not bound an attacker.
// Offenders that carry on after a warning therefore share one rate: each pays
// the units times offenders, the number of offenders that are paused now. For
// every other client a mistake costs the same whether or not the node is under
// attack.
func (b *Budget) Penalize(now time.Time, units float64, offenders int, l Limit) {
	b.Charge(now, 0, l)
	if b.warned {
		units *= float64(max(1, offenders))
	}
	b.penalties += units
	b.Charge(now, units, l)
}

// Overdrawn reports whether more than the burst is spent.
func (b *Budget) Overdrawn(now time.Time, l Limit) bool { return b.Charge(now, 0, l) }

// NearlySpent reports whether three quarters of the burst are spent, which
// means that the client is faster than the rate allows in the long run.
func (b *Budget) NearlySpent(now time.Time, l Limit) bool {
	most := 0.75 * l.Burst
	return b.spent > most && b.spent-now.Sub(b.at).Seconds()*l.PerSecond > most
}

// Offender reports whether the budget was overdrawn mostly by penalties, and
// penalties are still most of what is spent.
func (b *Budget) Offender() bool { return b.offender }

// Warn records that the client has had a chance to stop: a pause has ended, or
// it has begun a new session. It affects only an offender, see Penalize.
func (b *Budget) Warn() { b.warned = b.offender }
