package overload

import (
	"math/rand/v2"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// DiskLevel says how near a disk is to its reserve. The values are sent to other nodes.
type DiskLevel uint32

// While webhook events pile up, users' sends are refused from DiskLow on. The backend's sends are refused
// later, because a receiver that has returned may finish an event only once it has sent its reply.
const (
	DiskFine DiskLevel = iota
	DiskLow
	DiskCritical
)

// recoveryRoom is the space above the reserve at which a disk is low. Deleting the delivered events
// takes log entries and checkpoints, and only a later erasure pass returns their space.
const recoveryRoom = 512 << 20

// DiskLevelOf returns the level of a disk with so many free bytes.
func DiskLevelOf(free, reserve int64) DiskLevel {
	switch spare := free - reserve; {
	case spare < recoveryRoom/2:
		return DiskCritical
	case spare < recoveryRoom:
		return DiskLow
	}
	return DiskFine
}

// diskRetry is the shortest delay before the retry of a send that was refused for lack of space.
const diskRetry = 5 * time.Second

// SetDiskLevel makes the Limiter refuse the sends that the level leaves no room for.
func (l *Limiter) SetDiskLevel(level DiskLevel) { l.disk.Store(uint32(level)) }

// DiskLevel returns the level that was set last.
func (l *Limiter) DiskLevel() DiskLevel { return DiskLevel(l.disk.Load()) }

// refusal returns the error of a send that the level leaves no room for, or nil.
func (level DiskLevel) refusal(m Send) *nodepb.Fault {
	if level == DiskFine || level == DiskLow && m.ByBackend {
		return nil
	}
	f := fault.New(fault.Unavailable, fault.ReasonDiskFull, "the server's disks are nearly full; send this again later")
	f.RetryAfterMs = uint32((diskRetry + rand.N(diskRetry)).Milliseconds())
	return f
}
