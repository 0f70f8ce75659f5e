package store

import (
	"errors"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// identify distinguishes files that had the same name. Inode numbers are soon reused, so it
// also needs the birth time.
func identify(path string) (inode uint64, born int64, ok bool) {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &st)
	if err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0, 0, false
	}
	return st.Ino, st.Btime.Sec*1e9 + int64(st.Btime.Nsec), true
}

// dataEnd returns where a file's final hole starts, or MaxInt64 if that is unknown. Reading
// the hole of a memtable log would make the kernel zero tens of megabytes.
func dataEnd(f *os.File) int64 {
	hole, err := f.Seek(0, unix.SEEK_HOLE)
	if err == nil {
		if _, err = f.Seek(hole, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
			return hole
		}
	}
	return math.MaxInt64
}
