package unofficial

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
)

// layout says where Badger's private fields are. It is found from the types alone, because the
// store must know before it opens Badger whether it may install the hooks.
type layout struct {
	// in a DB
	manifestFile     field[*os.File]
	manifestLock     field[sync.Mutex]
	rewriteThreshold field[int]
	compactors       field[int]
	levels           []int // leads to a slice of a private type

	// in a level
	lock        field[sync.RWMutex]
	tables      field[[]*table.Table]
	size, stale field[int64]

	// in a Table
	references field[atomic.Int32]
}

func badgerLayout() (*layout, error) {
	return findLayout(reflect.TypeFor[*badger.DB](), reflect.TypeFor[*table.Table]())
}

func findLayout(db, oneTable reflect.Type) (*layout, error) {
	levels, levelsType := follow(db, "lc.levels")
	if levelsType == nil || levelsType.Kind() != reflect.Slice || levelsType.Elem().Kind() != reflect.Pointer {
		return nil, unexpectedFields("lc.levels")
	}
	level := levelsType.Elem()

	var missing []string
	l := &layout{
		manifestFile:     find[*os.File](db, "manifest.fp", &missing),
		manifestLock:     find[sync.Mutex](db, "manifest.appendLock", &missing),
		rewriteThreshold: find[int](db, "manifest.deletionsRewriteThreshold", &missing),
		compactors:       find[int](db, "opt.NumCompactors", &missing),
		levels:           levels,
		lock:             find[sync.RWMutex](level, "RWMutex", &missing),
		tables:           find[[]*table.Table](level, "tables", &missing),
		size:             find[int64](level, "totalSize", &missing),
		stale:            find[int64](level, "totalStaleSize", &missing),
		references:       find[atomic.Int32](oneTable, "ref", &missing),
	}
	if len(missing) > 0 {
		return nil, unexpectedFields(missing...)
	}
	return l, nil
}

func unexpectedFields(paths ...string) error {
	return fmt.Errorf("the program's Badger differs from %s in the fields %s", Version, strings.Join(paths, ", "))
}

// field is the way to a field of type T, as reflect.Value.FieldByIndex takes it.
type field[T any] []int

// find adds the path to missing unless it leads to a field of type T.
func find[T any](owner reflect.Type, path string, missing *[]string) field[T] {
	index, found := follow(owner, path)
	if found != reflect.TypeFor[T]() {
		*missing = append(*missing, path)
	}
	return index
}

// follow returns the way to a field and its type, or nil if there is no such field.
func follow(t reflect.Type, path string) (index []int, found reflect.Type) {
	for name := range strings.SplitSeq(path, ".") {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.Kind() != reflect.Struct {
			return nil, nil
		}
		f, ok := t.FieldByName(name)
		if !ok {
			return nil, nil
		}
		index, t = append(index, f.Index...), f.Type
	}
	return index, t
}

// in returns the field of the struct that owner points to.
func (f field[T]) in(owner reflect.Value) *T {
	return (*T)(owner.Elem().FieldByIndex(f).Addr().UnsafePointer())
}

// AgeManifest is for tests. It makes Badger count so many deleted tables that it would rewrite its
// manifest with the next record, if Open had not prevented that.
func (t *Tree) AgeManifest() error {
	db := reflect.ValueOf(t.db)
	var missing []string
	creations := find[int](db.Type(), "manifest.manifest.Creations", &missing)
	deletions := find[int](db.Type(), "manifest.manifest.Deletions", &missing)
	if len(missing) > 0 {
		return unexpectedFields(missing...)
	}

	t.manifestLock.Lock()
	defer t.manifestLock.Unlock()
	*creations.in(db) += 1 << 20
	*deletions.in(db) += 1 << 20
	return nil
}
