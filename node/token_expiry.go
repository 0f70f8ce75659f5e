package node

import "time"

const (
	// earlyPart limits how early a connection ends, as a part of the time that its token has left.
	// The SDKs have a new token by then, because they renew at 70 to 90% of a token's life.
	earlyPart = 10
	// earlyFrom is the least time left for an early end. Without it, a client that returns with the
	// same token would be closed ever more often.
	earlyFrom = 10 * time.Second
)

// connectionEnd returns when to close a connection whose token expires at the given time, or zero if
// that never does. It is a little early, so that tokens which were issued together do not close their
// connections together. Varying the tokens' life instead would miss those of an external issuer.
// roll is random in [0,1).
func connectionEnd(now, expires time.Time, roll float64) time.Time {
	left := expires.Sub(now)
	if left < earlyFrom {
		return expires
	}
	return expires.Add(-time.Duration(roll * float64(left/earlyPart)))
}
