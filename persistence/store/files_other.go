//go:build !linux

package store

import (
	"math"
	"os"
)

// identify is not supported on this system, so no file is marked.
func identify(string) (inode uint64, born int64, ok bool) { return 0, 0, false }

// dataEnd cannot find holes on this system.
func dataEnd(*os.File) int64 { return math.MaxInt64 }
