//go:build unix

package client

import (
	"errors"
	"os"
	"syscall"
)

// lockFile opens and locks a file, or returns ErrStoreLocked. The kernel releases the
// lock when the process ends.
func lockFile(path string, flag int, _ int64) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|flag, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, ErrStoreLocked
		}
		return nil, err
	}
	return f, nil
}

// unlockFile releases the lock explicitly. A child process that is being started
// holds a copy of the descriptor until it execs, so closing is not enough.
func unlockFile(f *os.File, _ int64) error {
	return errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_UN), f.Close())
}
