package overload

import (
	"math/rand/v2"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// DiskLevel says how close a disk's free space is to the reserve, the space that should stay free. The numeric values
// are part of the protocol between nodes.
type DiskLevel uint32

// While webhook events pile up, users' sends are refused at DiskLow and above. The backend's sends are refused only
// at DiskCritical, because a recovered webhook receiver may need to send a reply before it can finish an event.
const (
	DiskFine DiskLevel = iota
	DiskLow
	DiskCritical
)

// recoveryRoom is the threshold for DiskLow, in free bytes beyond the reserve. The node needs this space to clear a
// webhook backlog: deleting delivered events writes log entries and checkpoints, and only a later erasure pass frees
// the events' space.
const recoveryRoom = 512 << 20

// DiskLevelOf returns the level of a disk with the given number of free bytes.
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

// SetDiskLevel sets the disk level, which decides which sends the Limiter refuses for lack of space.
func (l *Limiter) SetDiskLevel(level DiskLevel) { l.disk.Store(uint32(level)) }

// DiskLevel returns the level that was set last.
func (l *Limiter) DiskLevel() DiskLevel { return DiskLevel(l.disk.Load()) }

// refusal returns the error with which a send is refused at this disk level, or nil if the send is allowed.
func (level DiskLevel) refusal(m Send) *nodepb.Fault {
	if level == DiskFine || level == DiskLow && m.ByBackend {
		return nil
	}
	f := fault.New(fault.Unavailable, fault.ReasonDiskFull, "the server's disks are nearly full; send this again later")
	f.RetryAfterMs = uint32((diskRetry + rand.N(diskRetry)).Milliseconds())
	return f
}
