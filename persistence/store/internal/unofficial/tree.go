package unofficial

import (
	"math"
	"os"
	"reflect"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// Tree is the tables and the manifest of an open database.
type Tree struct {
	Levels []Level // from level 0 on

	db           *badger.DB
	hooks        *hooks
	manifestFile **os.File
	manifestLock *sync.Mutex
	references   field[atomic.Int32]

	pausing    sync.Mutex // held while the compactors are paused
	compactors *int       // how many start after a pause
}

// Open is badger.OpenManaged for a database on disk that tells a watcher what it does, and only
// appends to its manifest. The options must have a Logger. Open fails if Check does.
func Open(options badger.Options, watcher Watcher) (*badger.DB, *Tree, error) {
	fields, err := checkedLayout()
	if err != nil {
		return nil, nil, err
	}
	logger := &hooks{log: options.Logger, watcher: watcher}
	db, err := badger.OpenManaged(options.WithLogger(logger))
	if err != nil {
		return nil, nil, err
	}

	private := reflect.ValueOf(db)
	t := &Tree{
		db:           db,
		hooks:        logger,
		manifestFile: fields.manifestFile.in(private),
		manifestLock: fields.manifestLock.in(private),
		references:   fields.references,
		compactors:   fields.compactors.in(private),
	}
	for _, level := range private.Elem().FieldByIndex(fields.levels).Seq2() {
		t.Levels = append(t.Levels, Level{
			sorted: len(t.Levels) > 0,
			lock:   fields.lock.in(level),
			tables: fields.tables.in(level),
			size:   fields.size.in(level),
			stale:  fields.stale.in(level),
		})
	}

	t.manifestLock.Lock()
	defer t.manifestLock.Unlock()
	*fields.rewriteThreshold.in(private) = math.MaxInt
	return db, t, nil
}

// LockManifest returns Badger's own descriptor of the manifest, whose offset is where the next record
// belongs. Badger writes none until unlock is called.
func (t *Tree) LockManifest() (file *os.File, unlock func()) {
	t.manifestLock.Lock()
	return *t.manifestFile, t.manifestLock.Unlock
}

// HasReaders reports whether a table has references besides the one that Replace has handed over.
func (t *Tree) HasReaders(replaced *table.Table) bool {
	return t.references.in(reflect.ValueOf(replaced)).Load() != 1
}

// Level is one level of a Tree.
type Level struct {
	sorted      bool // by keys, without overlaps; level 0 is not
	lock        *sync.RWMutex
	tables      *[]*table.Table
	size, stale *int64
}

// Tables returns Badger's own list. It and its tables are valid only within WithoutCompactions.
func (l Level) Tables() []*table.Table {
	l.lock.RLock()
	defer l.lock.RUnlock()
	return *l.tables
}

// Hold returns the tables in which Badger looks for a versioned key: all of level 0, and in another
// level up to limit, from the one that could have the key. It reuses space for the list. Compactions
// may run meanwhile, and the caller must call DecrRef on each table.
func (l Level) Hold(space []*table.Table, key []byte, limit int) []*table.Table {
	l.lock.RLock()
	defer l.lock.RUnlock()
	tables := *l.tables
	if l.sorted {
		first := sort.Search(len(tables), func(i int) bool { return y.CompareKeys(tables[i].Biggest(), key) >= 0 })
		tables = tables[first:]
		tables = tables[:min(len(tables), limit)]
	}
	for _, t := range tables {
		t.IncrRef()
	}
	return append(space[:0], tables...)
}

// Replace puts no table or one in the place of old. The caller takes over the level's reference to
// old. Call it only within WithoutCompactions.
func (l Level) Replace(old *table.Table, with ...*table.Table) {
	size, stale := -old.Size(), -int64(old.StaleDataSize())
	for _, t := range with {
		size += t.Size()
		stale += int64(t.StaleDataSize())
	}

	l.lock.Lock()
	defer l.lock.Unlock()
	i := slices.Index(*l.tables, old)
	*l.tables = slices.Replace(slices.Clone(*l.tables), i, i+1, with...)
	*l.size += size
	*l.stale += stale
}
