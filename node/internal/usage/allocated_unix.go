//go:build unix

package usage

import (
	"io/fs"
	"syscall"
)

// allocated returns the disk space of a file, as du does. Badger's memtable logs are sparse.
func allocated(info fs.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Blocks * 512 }
