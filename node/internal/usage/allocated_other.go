//go:build !unix

package usage

import "io/fs"

func allocated(info fs.FileInfo) int64 { return info.Size() }
