package store

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"runtime"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// Badger has no call that compacts a chosen table, so Purge works on its private lists of tables.

var errOtherBadger = errors.New("store: deleted data cannot be erased with this version of Badger; build with the version in Rookery's go.mod")

// tree is Badger's tables and manifest. It is valid while the compactors are stopped: Badger
// then only appends tables to level 0.
type tree struct {
	levels       []level
	manifest     **os.File
	manifestLock *sync.Mutex
}

type level struct {
	lock        *sync.RWMutex
	tables      *[]*table.Table
	size, stale *int64
}

func treeOf(db *badger.DB) (*tree, error) {
	t := &tree{manifest: privateField[*os.File](db, "manifest", "fp"), manifestLock: privateField[sync.Mutex](db, "manifest", "appendLock")}
	levels := privateValue(reflect.ValueOf(db), "lc", "levels")
	if t.manifest == nil || t.manifestLock == nil || levels.Kind() != reflect.Slice || references(new(table.Table)) == nil {
		return nil, errOtherBadger
	}
	for _, v := range levels.Seq2() {
		l := level{
			pointerTo[sync.RWMutex](privateValue(v, "RWMutex")), pointerTo[[]*table.Table](privateValue(v, "tables")),
			pointerTo[int64](privateValue(v, "totalSize")), pointerTo[int64](privateValue(v, "totalStaleSize")),
		}
		if l.lock == nil || l.tables == nil || l.size == nil || l.stale == nil {
			return nil, errOtherBadger
		}
		t.levels = append(t.levels, l)
	}
	return t, nil
}

// references returns the number of a table's readers, plus one for its level.
func references(t *table.Table) *atomic.Int32 { return privateField[atomic.Int32](t, "ref") }

func (l level) list() []*table.Table {
	l.lock.RLock()
	defer l.lock.RUnlock()
	return *l.tables
}

// replace puts no table or one in the place of old. The caller takes over the level's reference to old.
func (l level) replace(old *table.Table, with ...*table.Table) {
	size, stale := -old.Size(), -int64(old.StaleDataSize())
	for _, t := range with {
		size, stale = size+t.Size(), stale+int64(t.StaleDataSize())
	}
	l.lock.Lock()
	defer l.lock.Unlock()
	i := slices.Index(*l.tables, old)
	*l.tables = slices.Replace(slices.Clone(*l.tables), i, i+1, with...)
	*l.size += size
	*l.stale += stale
}

func firstKey(t *table.Table) []byte { return y.ParseKey(t.Smallest()) }
func lastKey(t *table.Table) []byte  { return y.ParseKey(t.Biggest()) }

// run is tables in the order of their keys, which do not overlap.
type run []*table.Table

// within returns the tables that may have keys from first to last.
func (r run) within(first, last []byte) run {
	r = r[sort.Search(len(r), func(i int) bool { return bytes.Compare(lastKey(r[i]), first) >= 0 }):]
	return r[:sort.Search(len(r), func(i int) bool { return bytes.Compare(firstKey(r[i]), last) > 0 })]
}

// overlapping returns the other tables that may share keys with one.
func (t *tree) overlapping(one *table.Table) (runs []run) {
	add := func(r run) {
		if r = r.within(firstKey(one), lastKey(one)); len(r) > 0 && r[0] != one {
			runs = append(runs, r)
		}
	}
	for _, other := range t.levels[0].list() {
		add(run{other})
	}
	for _, l := range t.levels[1:] {
		add(l.list())
	}
	return runs
}

// withoutCompactions calls work while Badger's compactors are stopped. Only Flatten stops them. So
// Flatten runs on a goroutine of its own, which ends before it compacts; its deferred call starts them again.
func (s *Store) withoutCompactions(work func(*tree) error) error {
	t, err := treeOf(s.db)
	if err != nil {
		return err
	}
	err = errOtherBadger
	paused := func() {
		err = work(t)
		runtime.Goexit()
	}
	s.whilePaused.Store(&paused)
	defer s.whilePaused.Store(nil)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.db.Flatten(1) // it returns only if it has not called paused
	}()
	<-ended
	return err
}

// privateField returns the field at the end of a path of names, or nil unless it has the type T.
func privateField[T any](of any, path ...string) *T {
	return pointerTo[T](privateValue(reflect.ValueOf(of), path...))
}

func privateValue(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return reflect.Value{}
		}
		v = v.FieldByName(name)
	}
	return v
}

func pointerTo[T any](v reflect.Value) *T {
	if !v.IsValid() || v.Type() != reflect.TypeFor[T]() {
		return nil
	}
	return (*T)(v.Addr().UnsafePointer())
}
