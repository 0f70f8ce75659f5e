package files

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// writeBack waits for the previous step, and starts writing the rest of the first size bytes.
func writeBack(f *os.File, size int64) error {
	err := unix.SyncFileRange(int(f.Fd()), 0, size, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.EINTR) {
		return nil // some sandboxes lack the call, and the sync writes whatever is left
	}
	return os.NewSyscallError("sync_file_range", err)
}
