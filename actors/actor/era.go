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

// Mark returns a non-zero value that identifies the era. It is stored with data that a restore may make stale.
func (e Era) Mark() uint32 { return uint32(e) + 1 }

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

const (
	// numbersPerMilli is how fast the result of StartFloor grows with the node's start time. It must exceed the average
	// rate at which any one counter issues numbers. At this rate, a seq stays below FirstEra's floor for eight years.
	numbersPerMilli = 16
	// lap is the unit by which StartFloor raises the floor of a counter that has grown faster than numbersPerMilli. One
	// lap equals 50 days of growth at that rate. The floors of two eras that begin 4.6 hours apart also differ by one
	// lap.
	lap = 1 << 36
	// burstMillis lets a new counter issue a burst of numbers. StartFloor adds no lap for a counter that is at most
	// this many milliseconds ahead of steady growth at numbersPerMilli.
	burstMillis = 1000
)

// StartFloor returns a value above every number that a counter can have issued before this node
// started, or 0 if the counter need not skip. The counter began at first and is now at last.
// created is when the counter's owner was created, in Unix milliseconds.
//
// A node cannot tell a restart from a rollback to a disk snapshot. After a rollback, clients remember
// numbers that the stored rows lack. So the floor is a linear function of time (the line), evaluated at the
// node's start time. The floor moves only when the node starts, so numbers are consecutive between starts.
//
// A counter can be above the line if a clock was once ahead. StartFloor then raises the line by a multiple of the
// constant lap. Because of this rounding, all starts from one snapshot use the same line, and nothing needs to be
// stored. There is one exception: the line may catch up with the counter between a start that was rolled back and this
// start. The numbers issued after the rolled-back start are then one lap too high, and the actor refuses them.
func (c *Context) StartFloor(first, last, created uint64) uint64 {
	if c.Started == 0 {
		return 0
	}
	if c.Era != 0 {
		first, created = max(first, c.Era.Floor()), max(created, uint64(c.Era.Start().UnixMilli()))
	}
	line := func(at uint64) int64 { return (int64(at) - int64(created)) * numbersPerMilli }

	above := max(0, int64(max(first, last)-first)-line(c.Now+c.Skew+burstMillis))
	laps := (above + lap - 1) / lap
	if rise := line(c.Started) + laps*lap; rise > 0 {
		return first + uint64(rise)
	}
	return 0
}
