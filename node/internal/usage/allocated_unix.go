//go:build unix

package usage

import (
	"io/fs"
	"syscall"
)

// allocated returns the disk space that a file occupies, as du does. The file's length would be too high for Badger's
// memtable logs, which are sparse files.
func allocated(info fs.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Blocks * 512 }
