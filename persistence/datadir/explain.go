package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// Explain adds the remedy to an error from opening a data directory or its parts, if the
// cause lies in the system and not in the data.
func Explain(path string, err error) error {
	var remedy string
	switch {
	case errors.Is(err, fs.ErrPermission):
		remedy = fmt.Sprintf("The node runs as user %d, who must be able to read and write %s and all files in it. Check their owner and mode", os.Geteuid(), path)
	case errors.Is(err, syscall.EROFS):
		remedy = "Mount the file system read-write, or choose another data directory"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		remedy = "Grow the volume or the quota, or delete files outside the data directory"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		remedy = "Raise the limit of open files (ulimit -n, or LimitNOFILE for systemd)"
	case errors.Is(err, syscall.EFBIG):
		remedy = "Raise the file size limit (ulimit -f, or LimitFSIZE for systemd)"
	case errors.Is(err, syscall.ENOMEM):
		remedy = "Raise the limit of memory or address space (ulimit -v, or LimitAS for systemd)"
	default:
		return err
	}
	return fmt.Errorf("%w. %s", err, remedy)
}
