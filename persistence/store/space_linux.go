package store

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// freeBytes is what an unprivileged process may still write below dir.
func freeBytes(dir string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, err
	}
	return available(&st), nil
}

// available counts blocks in Frsize. Bsize is only the preferred size of a transfer, which is
// far larger on virtiofs and some network file systems.
func available(st *unix.Statfs_t) int64 {
	return int64(st.Bavail) * int64(cmp.Or(st.Frsize, st.Bsize))
}
