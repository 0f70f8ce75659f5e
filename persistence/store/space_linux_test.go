package store

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeSpaceCountsFragments(t *testing.T) {
	if got := available(&unix.Statfs_t{Bavail: 10, Bsize: mib, Frsize: 4096}); got != 40960 {
		t.Errorf("10 blocks of 4096 bytes are %d bytes", got)
	}
	if got := available(&unix.Statfs_t{Bavail: 10, Bsize: 512}); got != 5120 {
		t.Errorf("without Frsize, 10 blocks of 512 bytes are %d bytes", got)
	}
}
