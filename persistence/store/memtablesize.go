package store

import (
	"os"
	"slices"
)

// smallMemTableBytes is the smallest memtable size at which the largest row still fits into a
// transaction; see maxValue.
const smallMemTableBytes = 8 * mib

// memTableSize is the size of the memtables that the store writes.
func (c Config) memTableSize() int64 {
	if c.SmallMemTables {
		return min(c.MemTableBytes, smallMemTableBytes)
	}
	return c.MemTableBytes
}

// logsMayOverflow reports whether a crash may have left a log that was written for a larger memtable than the store now
// uses. Badger replays each log into one memtable, and ends the process if the memtable overflows. A log is known to
// fit only if its file has the size that Badger would now create: twice the memtable size. A smaller file may be a
// large log that an earlier replay has truncated.
func (c Config) logsMayOverflow(logs []string) bool {
	return c.memTableSize() < c.MemTableBytes && slices.ContainsFunc(logs, func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || info.Size() != 2*c.memTableSize()
	})
}
