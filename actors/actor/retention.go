package actor

import (
	"cmp"
	"math"
)

// Forever is the Retention.For of a history that never expires.
const Forever = math.MaxUint64

// Retention is how long the cluster keeps history. The zero value keeps no new message and deletes
// none, so a node that has not learnt the cluster's setting destroys nothing.
type Retention struct {
	// For is how long a message is kept, in milliseconds. It is 0 while history is off.
	For uint64
	// Floor is the time in Unix milliseconds up to which an operator has deleted history. A longer
	// For brings nothing back. Do not store it: it falls if a wrong clock had put it in the future.
	Floor uint64
}

// On reports whether new messages are kept.
func (r Retention) On() bool { return r.For > 0 }

// Cutoff returns the time up to which messages are hidden and deleted, given Context.Expiry.
func (r Retention) Cutoff(expiry uint64) uint64 {
	if !r.On() || expiry < r.For {
		return r.Floor
	}
	return max(r.Floor, expiry-r.For)
}

// Keeper is a Core that keeps history. The host sends it ticks, also out of hibernation, while its
// oldest message is due. So Core.Deadline need not depend on the Retention.
type Keeper interface {
	// OldestHistory returns the time of the oldest kept message in Unix milliseconds, or 0. It reads no
	// rows. It may be too early if a tick corrects it.
	OldestHistory() uint64
}

// Due returns when a message of this time is deleted, or 0 for never. That is up to an hour after
// it is hidden, so that an actor does not wake for each message. See Tick for lag.
func (r Retention) Due(time, lag uint64) uint64 {
	const hour = 3_600_000
	switch {
	case time <= r.Floor:
		return time
	case !r.On() || r.For == Forever:
		return 0
	}
	return time + r.For + lag + min(r.For/100, hour)
}

// Stricter reports whether some message is due earlier than it was.
func (r Retention) Stricter(was Retention) bool {
	return r.Floor > was.Floor || cmp.Or(r.For, Forever) < cmp.Or(was.For, Forever)
}
