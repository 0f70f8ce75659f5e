package store

import (
	"math"
	"slices"
	"sync"

	"github.com/dgraph-io/badger/v4"
)

// maxDeletions is how many deleted tables Open leaves in the manifest. It is far enough below
// Badger's own limit of 10,000 that Badger starts no rewrite before preventRewrites.
const maxDeletions = 5000

// long reports whether Open should replace the manifest with one that has no history.
func (v *inventory) long() bool {
	deletions := 0
	for _, r := range v.records {
		deletions += len(r.deleted)
	}
	return deletions > maxDeletions
}

// reusesNumbers reports whether Badger, which counts on from the highest table in the set, will use
// the number of a deleted one. After a crash, effective would take the new file for the old.
func (v *inventory) reusesNumbers(set tableSet) bool {
	var highest uint64
	for id := range set {
		highest = max(highest, id)
	}
	return slices.ContainsFunc(v.records, func(r manifestRecord) bool { return len(r.deleted) > 0 && slices.Max(r.deleted) > highest })
}

// preventRewrites makes Badger only append to its manifest; see "Failures inside Badger" in the
// package comment. Badger has no option for that. The result is false if its fields have changed.
func preventRewrites(db *badger.DB) bool {
	lock := privateField[sync.Mutex](db, "manifest", "appendLock")
	threshold := privateField[int](db, "manifest", "deletionsRewriteThreshold")
	if lock == nil || threshold == nil {
		return false
	}
	lock.Lock()
	defer lock.Unlock()
	*threshold = math.MaxInt
	return true
}
