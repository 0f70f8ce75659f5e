package raftlog

import (
	"math"
	"sync/atomic"
	"time"
)

// Zeros are written in small slices, because Linux makes of one large write
// one large folio, and counts all of it as dirty when a record is written into
// it. They are synced often, because the log that is in use syncs meanwhile,
// and waits behind everything that is queued: 64 MiB at once held it up by 20 ms,
// one after the other by 3 ms each.
const (
	zeroSlice     = 4 << 10
	zerosUnsynced = 1 << 20

	// While there is time: 20 s for a segment of 64 MiB.
	zerosAtLeisure = 64 << 10
	zeroPause      = 20 * time.Millisecond
	// zeroLead bytes are filled at least for each that the log grows by: what is begun at half
	// of a segment is there at three quarters.
	zeroLead = 4
)

// pace says how much of a file has to be filled by now. A nil one says all of it.
type pace struct{ due atomic.Int64 }

// follow the log, which has grown by so many bytes since the file was begun.
func (p *pace) follow(grown uint32) { p.due.Store(zeroLead * int64(grown)) }

// hurry is for who is about to wait for the file.
func (p *pace) hurry() { p.due.Store(math.MaxInt64) }

func (p *pace) ahead(filled int64) bool { return p != nil && filled > p.due.Load() }

// fill a file with zeros. The last of them are not synced.
func fill(f File, size int64, p *pace) error {
	zeros := make([]byte, min(size, zeroSlice))
	unsynced := 0
	for off := int64(0); off < size; off += zeroSlice {
		if rests := unsynced >= zerosAtLeisure && p.ahead(off); rests || unsynced >= zerosUnsynced {
			if err := f.Sync(); err != nil {
				return err
			}
			if unsynced = 0; rests {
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
