package client

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// lockFile opens a file and locks one byte of it, or returns ErrStoreLocked. Windows releases
// the lock when the process ends.
func lockFile(path string, flag int, offset int64) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|flag, 0o600)
	if err != nil {
		return nil, err
	}
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	if err := windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, byteAt(offset)); err != nil {
		f.Close()
		if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
			return nil, ErrStoreLocked
		}
		return nil, err
	}
	return f, nil
}

// unlockFile releases the lock explicitly, because Windows may take a while to
// release the locks of a closed file.
func unlockFile(f *os.File, offset int64) error {
	return errors.Join(windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, byteAt(offset)), f.Close())
}

func byteAt(offset int64) *windows.Overlapped {
	return &windows.Overlapped{Offset: uint32(offset), OffsetHigh: uint32(offset >> 32)}
}
