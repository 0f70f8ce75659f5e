package store

import (
	"errors"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// identify tells files of one name apart. An inode number is soon given out
// again, so the time of birth goes with it; without one there is no telling.
func identify(path string) (inode uint64, born int64, ok bool) {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &st)
	if err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0, 0, false
	}
	return st.Ino, st.Btime.Sec*1e9 + int64(st.Btime.Nsec), true
}

// dataEnd is from where on a file is a hole, or beyond its end where that is not known. To read
// the hole of a memtable's log, tens of megabytes, has the kernel clear as many pages.
func dataEnd(f *os.File) int64 {
	hole, err := f.Seek(0, unix.SEEK_HOLE)
	if err == nil {
		if _, err = f.Seek(hole, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
			return hole
		}
	}
	return math.MaxInt64
}
