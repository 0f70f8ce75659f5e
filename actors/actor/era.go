package actor

import (
	"time"
)

// Era counts the seconds from the start of 2025 to a cluster's last restore. It is 0 for a
// cluster that was never restored.
//
// Clients have seen more than a backup holds, so a restored cluster continues every counter
// above a floor that its era gives. The era comes from the clock and not from the backup,
// because one backup may be restored twice.
type Era uint32

const (
	eraEpoch = 1735689600 // 2025-01-01, in Unix seconds
	// eraShift lets a counter grow by four million a second without reaching a later era's floor.
	eraShift = 22
	// FirstEra has a floor that no counter reaches without a restore.
	FirstEra Era = 1 << 20
	// lastEra, in 2092, keeps orders below 2^53 for JavaScript, and device numbers below 2^31.
	lastEra Era = 1<<31 - 1<<20
)

// EraAt returns the era that begins at a time, or false if the time is out of range.
func EraAt(t time.Time) (Era, bool) {
	seconds := t.Unix() - eraEpoch
	return Era(seconds), seconds >= int64(FirstEra) && seconds <= int64(lastEra)
}

// Start is the reverse of EraAt.
func (e Era) Start() time.Time { return time.Unix(eraEpoch+int64(e), 0).UTC() }

// Floor is below every seq and order of the era, and above those of earlier ones.
func (e Era) Floor() uint64 { return uint64(e) << eraShift }

// LastDevice is the floor of device numbers and generations.
func (e Era) LastDevice() uint32 { return uint32(e) }

// IsFloor reports whether an order could be the floor of an era.
func IsFloor(order uint64) bool { return order >= FirstEra.Floor() && order%(1<<eraShift) == 0 }

// SameEra reports whether two orders or seqs are certain to be of one era.
func SameEra(a, b uint64) bool { return a>>eraShift == b>>eraShift || max(a, b) < FirstEra.Floor() }

// numbersPerMilli is more than one counter gives on average. It keeps a seq below FirstEra's floor for eight years.
const numbersPerMilli = 16

// StartFloor is above all that a counter can have given before this node started. created is when the
// counter's owner was created, in Unix milliseconds. The floor is 0 for an owner that is newer than the start.
//
// A node cannot tell a restart from a return to a snapshot of its disk, after which clients remember numbers
// that the rows lack. So the floor comes from the clock. It moves only at a start, which keeps numbers dense in between.
func (c *Context) StartFloor(created uint64) uint64 {
	if c.Era != 0 {
		created = max(created, uint64(c.Era.Start().UnixMilli()))
	}
	if c.Started <= created {
		return 0
	}
	return c.Era.Floor() + (c.Started-created)*numbersPerMilli
}
