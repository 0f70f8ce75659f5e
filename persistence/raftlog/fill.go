package raftlog

import (
	"math"
	"sync/atomic"
	"time"
)

// Zeros are written in small slices, because Linux turns one large write into one large folio
// and treats all of it as dirty when a record is written into it. They are synced often,
// because the active segment's syncs wait behind all queued writes: syncing 64 MiB at once
// delayed them by 20 ms, syncing each MiB by 3 ms.
const (
	zeroSlice     = 4 << 10
	zerosUnsynced = 1 << 20

	// While the fill is ahead of the log it pauses: 20 s for a segment of 64 MiB.
	zerosPerPause = 64 << 10
	zeroPause     = 20 * time.Millisecond
	// At least zeroLead bytes are filled for each byte that the log grows, so a fill that
	// starts when a segment is half full is done at three quarters.
	zeroLead = 4
)

// pace holds how much of a file must be filled by now. A nil pace means all of it.
type pace struct{ due atomic.Int64 }

// follow records how much the log has grown since the fill started.
func (p *pace) follow(grown uint32) { p.due.Store(max(p.due.Load(), zeroLead*int64(grown))) }

// expedite ends the pauses, because a caller is about to wait for the file.
func (p *pace) expedite() { p.due.Store(math.MaxInt64) }

func (p *pace) ahead(filled int64) bool { return p != nil && filled > p.due.Load() }

// fill fills a file with zeros. The last of them are not synced.
func fill(f File, size int64, p *pace) error {
	zeros := make([]byte, min(size, zeroSlice))
	unsynced := 0
	for off := int64(0); off < size; off += zeroSlice {
		if pause := unsynced >= zerosPerPause && p.ahead(off); pause || unsynced >= zerosUnsynced {
			if err := f.Sync(); err != nil {
				return err
			}
			if unsynced = 0; pause {
				time.Sleep(zeroPause)
			}
		}
		if _, err := f.WriteAt(zeros[:min(size-off, zeroSlice)], off); err != nil {
			return err
		}
		unsynced += zeroSlice
	}
	return nil
}
