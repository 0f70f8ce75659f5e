package store

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
)

// errTableLost ends this run. The next Open undoes the compaction.
var errTableLost = fmt.Errorf("%w: Badger could not write a table during a compaction. The old tables were kept, so the restart loses nothing", ErrBroken)

// Who has the turn, besides compactors, whose numbers are not negative.
const (
	nobody = -1 - iota
	opener
	flusher
)

// guard watches Badger's flushes and compactions; see "Failures inside Badger" in the package
// comment. It is an unofficial.Watcher.
type guard struct {
	cfg Config
	// suspect is set while a compaction runs, and for good once one has lost a table.
	suspect atomic.Bool

	mu      sync.Mutex
	passed  *sync.Cond // the turn is free
	turn    int
	db      *badger.DB // nil until Open has succeeded
	running *compaction
	lost    *compaction      // the first that lost a table
	closing *badger.Iterator // holds the tables during Close, when no iterator can be opened

	failed bool // owned by the turn: the manifest may name unused tables
}

type compaction struct {
	hold     *badger.Iterator // keeps the old tables on disk
	manifest os.FileInfo
	before   map[uint64]uint32 // the tables at its start
	built    []uint32          // the number of keys of each table that it must write
	checked  []int64           // the sizes of the levels at the last check
}

func newGuard(cfg Config) *guard {
	g := &guard{cfg: cfg, turn: opener}
	g.passed = sync.NewCond(&g.mu)
	return g
}

// keyCounts returns the number of keys of each table in use.
func keyCounts(db *badger.DB) map[uint64]uint32 {
	counts := map[uint64]uint32{}
	for _, t := range db.Tables() {
		counts[t.ID] = t.KeyCount
	}
	return counts
}

func (g *guard) holdTables() *badger.Iterator {
	return g.db.NewTransactionAt(math.MaxUint64, false).NewIterator(badger.IteratorOptions{})
}

// take waits for the turn. The caller holds mu.
func (g *guard) take(who int) {
	for g.turn != nobody && g.turn != who {
		g.passed.Wait()
	}
	g.turn = who
}

func (g *guard) pass(who int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.turn == who {
		g.turn = nobody
		g.passed.Broadcast()
	}
}

func (g *guard) opened(db *badger.DB) {
	g.mu.Lock()
	g.db = db
	g.mu.Unlock()
	g.pass(opener)
}

// OpenFailed lets the compactors end, which Badger's Open waits for.
func (g *guard) OpenFailed() { g.pass(opener) }

// Building is called before a compactor writes a table. Compactions take turns, so that every
// table that vanishes is known to be the running one's.
func (g *guard) Building(compactor int, keys uint32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.take(compactor); g.db == nil {
		return
	}
	if g.running == nil {
		g.running = &compaction{before: keyCounts(g.db)}
		g.running.manifest, _ = os.Stat(filepath.Join(g.cfg.Dir, manifestName))
		if g.closing == nil {
			g.running.hold = g.holdTables()
		}
		g.suspect.Store(true)
	}
	if keys > 0 {
		g.running.built = append(g.running.built, keys)
	}
}

// check returns an error if what was read from Badger before the call may lack rows.
func (g *guard) check() error {
	if !g.suspect.Load() {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if c := g.running; g.lost == nil && c != nil {
		var sizes []int64 // much cheaper than the list of tables
		for _, level := range g.db.Levels() {
			sizes = append(sizes, level.Size)
		}
		if !slices.Equal(sizes, c.checked) {
			c.checked = sizes
			g.inspect()
		}
	}
	if g.lost != nil {
		return errTableLost
	}
	return nil
}

// inspect looks for the running compaction's new tables, once Badger has dropped an old one.
func (g *guard) inspect() {
	c, kept := g.running, 0
	missing := slices.Clone(c.built)
	for id, keys := range keyCounts(g.db) {
		if _, old := c.before[id]; old {
			kept++
		} else if i := slices.Index(missing, keys); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		}
	}
	if g.lost == nil && kept < len(c.before) && len(missing) > 0 {
		g.lost = c
		g.cfg.Stop(errTableLost)
	}
}

// Compacted is called at the end of a compaction. Unless a table was lost, it lets the old ones go.
func (g *guard) Compacted(compactor int, failed bool) {
	defer g.pass(compactor)
	g.mu.Lock()
	c := g.running
	if g.turn != compactor || c == nil {
		g.mu.Unlock()
		return
	}
	g.inspect()
	lost := g.lost
	g.running = nil
	g.suspect.Store(lost != nil)
	g.mu.Unlock()

	var err error
	if lost == nil && c.hold != nil {
		c.hold.Close()
	} else if lost != nil && !lost.reversible(g.cfg.Dir) {
		err = recordDamage(g.cfg.Dir, "a compaction lost a table, and cannot be undone")
	}
	if failed {
		g.failed, err = true, errors.Join(err, resyncManifest(g.cfg.Dir, syncFile))
	}
	if g.failed {
		err = errors.Join(err, noteUnused(g.cfg.Dir, keyCounts(g.db)))
	}
	if err != nil {
		g.cfg.Logger.Error("cannot record the result of a compaction; check the disk", "err", err)
	}
}

// reversible reports whether the old tables and the manifest's history still exist.
func (c *compaction) reversible(dir string) bool {
	for id := range c.before {
		if _, err := os.Stat(table.NewFilename(id, dir)); err != nil {
			return false
		}
	}
	now, err := os.Stat(filepath.Join(dir, manifestName))
	return err == nil && os.SameFile(now, c.manifest)
}

// FlushFailed keeps Badger from trying again until its failed record is known to be void. Until
// then the memtable log proves that.
func (g *guard) FlushFailed() {
	for {
		var err error
		g.mu.Lock()
		g.take(flusher)
		db := g.db
		g.mu.Unlock()
		if g.failed = true; db != nil {
			err = errors.Join(resyncManifest(g.cfg.Dir, syncFile), noteUnused(g.cfg.Dir, keyCounts(db)))
		}
		if g.pass(flusher); err == nil {
			return
		}
		g.cfg.Logger.Error("cannot record a failed flush, and will try again; check the disk", "err", err)
		time.Sleep(time.Second)
	}
}

// close closes Badger, whose compactors run until then.
func (g *guard) close() error {
	if g.db.IsClosed() {
		return nil
	}
	g.mu.Lock()
	g.closing = g.holdTables()
	g.mu.Unlock()
	err := g.db.Close()
	if g.check() == nil {
		g.closing.Close()
	}
	return err
}
