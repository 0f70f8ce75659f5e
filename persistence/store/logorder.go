package store

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// logOrder tracks which memtable logs Badger has already flushed to tables. Badger records a
// flush in the manifest before it removes the log, and in between the log would look like one
// that must stay. Logs are flushed one at a time, in order. So counting starts when there is a
// single log, and each later flush accounts for the next one.
type logOrder struct {
	known    bool
	first    int    // number of the single log
	manifest int64  // the manifest's length at that time
	inode    uint64 // the manifest's inode
}

// scan returns how much of the manifest it read, and a function that reports whether a log may
// have been flushed by then.
func (o *logOrder) scan(dir string) (seen int64, flushed func(name string) bool) {
	path := filepath.Join(dir, manifestName)
	before, _ := logNumbers(dir)
	inode, _, ok := identify(path)
	data, err := os.ReadFile(path)
	after, _ := logNumbers(dir)
	if !ok || err != nil || inode != o.inode {
		o.known = false
	}
	single := ok && err == nil && len(before) == 1 && slices.Equal(before, after)
	from := int64(manifestHeader)
	if o.known {
		from = o.manifest
	}
	seen = from
	n := 0
	for _, r := range manifestRecords(data, from) {
		seen = r.end
		if r.flush() {
			n++
		}
	}
	if single {
		*o, n = logOrder{true, before[0], seen, inode}, 0
	}
	return seen, func(name string) bool {
		number, log := logNumber(name)
		return log && (!o.known || number-o.first < n)
	}
}

func logNumber(name string) (int, bool) {
	text, ok := strings.CutSuffix(name, memSuffix)
	n, err := strconv.Atoi(text)
	return n, ok && err == nil
}

// logNumbers returns the numbers of a directory's memtable logs, in ascending order.
func logNumbers(dir string) ([]int, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var numbers []int
	for _, e := range entries {
		if n, ok := logNumber(e.Name()); ok {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}
