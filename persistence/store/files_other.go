//go:build !linux

package store

import (
	"math"
	"os"
)

// identify tells files of one name apart; here it cannot, so nothing is marked.
func identify(string) (inode uint64, born int64, ok bool) { return 0, 0, false }

// dataEnd is from where on a file is a hole, which is not known here.
func dataEnd(*os.File) int64 { return math.MaxInt64 }
