package store

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"

	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/store/internal/unofficial"
)

var (
	// ErrNoSpace means that a write would use up Config.Reserve. Nothing is damaged, and the
	// write can be retried when there is space.
	ErrNoSpace = errors.New("store: not enough free space on the file system")
	// ErrBroken means that Badger refused a write, or that a table is damaged. Every later
	// checkpoint fails until the process restarts.
	ErrBroken = errors.New("store: unwritable after an earlier error; check the disk, then restart the node")
	// ErrDamaged means that data on disk is corrupt or missing.
	ErrDamaged = errors.New("store: damaged")
	// ErrMissing means that there is no database although Config.Presence is MustExist.
	ErrMissing = errors.New("store: the database is missing")
)

// recoveryAdvice ends the errors about lost or damaged data.
const recoveryAdvice = "This node must not run with this data. Check the disk. " +
	"In a cluster, remove the node (rookery ctl node remove) and let a new one join with an empty data directory. " +
	"A single node must be restored from a backup, and loses what was written after it"

// Store is Badger with a write-back overlay. One loop goroutine calls
// everything but Frozen.Write, Maintain and Purge.
type Store struct {
	// immutable
	cfg   Config
	db    *badger.DB
	guard *guard // every read of Badger is followed by its check
	// In managed mode a read transaction holds no snapshot and never waits for a commit, so a
	// single one serves every read and sees the newest version of each row. The frozen overlay
	// hides the rows of a half-written checkpoint.
	read *badger.Txn
	tree *unofficial.Tree

	newest atomic.Uint64 // the highest version whose writing has begun since Open
	pace   compactionPace

	// owned by the loop
	cache    Cache
	live     *overlay
	frozen   *Frozen // nil while no checkpoint is under way
	empty    bool    // Badger holds no rows, and none are being written
	replayed bool    // Replayed was called
	eliding  bool    // PutNew allows elision
	elided   int     // rows, since the last Freeze

	// guarded by writer, which a checkpoint holds throughout
	writer      sync.Mutex
	ts          uint64          // version of the last checkpoint tried
	changed     uint64          // version of the last row or tombstone written
	tables      map[string]bool // tables known to be synced
	broken      error
	needsRepair bool // a sync has failed
	order       logOrder

	pins      sync.Mutex
	completed struct { // guarded by pins, as is the next
		ts   uint64 // version of the last checkpoint that completed
		done bool   // since Open
	}
	pinned map[uint64]int // versions that views see

	// owned by Maintain and Purge
	verified uint64 // number of the table verified last
	purged   progress
	retired  []retiredTable

	sync      func(path string) error // immutable: syncFile, but in tests
	interrupt func() error            // tests: called after each chunk or purged table; an error ends the Write or Purge
}

// CheckBadger fails unless the program is built with the one version of Badger that the store works with.
func CheckBadger() error { return unofficial.Check() }

// Open opens the database in cfg.Dir. Its tables are verified before Badger may
// touch them. If CheckBadger fails, so does Open, before it changes a file.
func Open(cfg Config) (*Store, error) {
	s, err := openStore(cfg)
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrMissing) {
		err = fmt.Errorf("open %s: %w. %s", cfg.Dir, err, recoveryAdvice)
	}
	return s, err
}

func openStore(cfg Config) (*Store, error) {
	if err := cmp.Or(CheckBadger(), cfg.Validate()); err != nil {
		return nil, err
	}
	cfg.setDefaults()
	if err := presence(cfg); err != nil {
		return nil, err
	}
	if cfg.ReadOnly {
		return openReadOnly(cfg)
	}
	if err := checkAccess(cfg.Dir); err != nil {
		return nil, err
	}
	if err := CheckSpaceToOpen(cfg.Dir); err != nil {
		return nil, err
	}
	if err := verifyAll(cfg); err != nil {
		return nil, err
	}
	logs, err := logPaths(cfg.Dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("store: open: %w", err)
	}
	fitsQueue := len(logs) <= memTables+1 // the flusher immediately takes one memtable off the queue
	if fitsQueue && !cfg.logsMayOverflow(logs) {
		return openBadger(cfg, memTables)
	}
	// A crash left a log that may overflow a small memtable, or more logs than Badger's flush queue holds. With too
	// many logs, Badger's Open would deadlock: Open waits for a flush, the flush waits for a compaction, the compaction
	// waits for the guard (see guard.go), and the guard waits for Open. So first flush the logs by opening the store
	// temporarily, with full-size memtables and a queue that is long enough.
	flushing := cfg
	flushing.SmallMemTables = false
	s, err := openBadger(flushing, max(len(logs), memTables))
	if err != nil {
		return nil, err
	}
	if err := s.Close(); err != nil {
		return nil, err
	}
	if err := verifyAll(cfg); err != nil {
		return nil, err
	}
	return openBadger(cfg, memTables)
}

// openBadger opens a database that queues so many memtables for their flush.
func openBadger(cfg Config, queue int) (*Store, error) {
	options := cfg.badger().WithNumMemtables(queue).WithReadOnly(cfg.ReadOnly)
	guard := newGuard(cfg)
	db, tree, err := unofficial.Open(options.WithNumCompactors(cfg.compactorsAtOpen()), guard)
	if err != nil {
		return nil, classifyOpen(cfg.Dir, err)
	}

	s := &Store{
		cfg: cfg, db: db, guard: guard, tree: tree,
		read: db.NewTransactionAt(math.MaxUint64, false),
		live: newOverlay(cfg.Split),
		ts:   db.MaxVersion(),
		sync: syncFile, pinned: map[uint64]int{},
	}
	s.cache.init(s)
	s.empty, s.changed, s.purged = s.ts == 0, s.ts, readProgress(cfg.Dir)
	s.ts = max(s.ts, s.purged.Target) // a purge may have removed the newest version
	s.completed.ts = s.ts
	s.eliding = s.empty
	db.SetDiscardTs(s.ts)
	guard.opened(db)
	tree.PaceCompactions(s.paceCompaction)
	cfg.Metrics.open.add(s)
	return s, nil
}

func presence(cfg Config) error {
	_, err := os.Stat(filepath.Join(cfg.Dir, badger.ManifestFilename))
	switch {
	case err == nil:
		return nil
	case !errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("store: open: %w", err)
	case cfg.Presence == MustExist:
		return fmt.Errorf("%w: there is no file %s", ErrMissing, badger.ManifestFilename)
	}
	return nil
}

// Close waits for a running Write and closes Badger. The overlays are dropped: the Raft log
// has their content.
func (s *Store) Close() error {
	s.cfg.Metrics.open.remove(s)
	s.writer.Lock()
	defer s.writer.Unlock()
	s.read.Discard()
	err := errors.Join(s.releaseRetired(), s.guard.close())
	if s.cfg.ReadOnly {
		err = errors.Join(err, os.RemoveAll(s.cfg.Dir)) // the temporary folder
	}
	if err != nil {
		return fmt.Errorf("store: close: %w", err)
	}
	return nil
}

// Put stores a row. It copies both slices.
func (s *Store) Put(key, value []byte) {
	as := kept
	if s.empty {
		as = fresh
	}
	s.put(key, value, as)
	s.cache.write(key, value, kept)
}

// PutNew stores a row whose key no earlier log entry ever put, such as one that ends in a new
// sequence number. If the row is deleted before the next checkpoint, it is never written. The
// key must not have been put before, even if it was deleted since: a needed tombstone would be
// elided and the old row would reappear. Replaying an entry does not count as putting its keys
// again; see the package comment.
func (s *Store) PutNew(key, value []byte) {
	as := kept
	if s.eliding {
		as = fresh
	}
	s.put(key, value, as)
	s.cache.write(key, value, fresh)
}

func (s *Store) put(key, value []byte, as state) {
	checkKey(key)
	if len(value) > s.cfg.maxValue() {
		invariant.Check(false, "store: value of %d bytes", len(value))
	}
	s.live.put(key, value, as)
}

// Delete removes a row, if there is one. It copies key.
func (s *Store) Delete(key []byte) {
	checkKey(key)
	absent := leaveTombstone
	if s.empty {
		absent = leaveNothing
	}
	if s.live.delete(key, absent) {
		s.elided++
	}
	s.cache.write(key, nil, dead)
}

// checkKey tests before it calls invariant.Check, whose arguments would be allocated.
func checkKey(key []byte) {
	if len(key) == 0 || len(key) > maxKey {
		invariant.Check(false, "store: key of %d bytes", len(key))
	}
}

// Get returns the value of a key. It must not be modified, and is valid until
// the next change.
func (s *Store) Get(key []byte) (value []byte, ok bool, err error) {
	if value, ok, known := s.getRecent(key); known {
		return value, ok, nil
	}
	if s.replayed {
		s.cfg.Metrics.loopGets.Inc()
	}
	return s.getStored(s.read, key)
}

// getRecent is Get without Badger. known is false if only Badger can tell.
func (s *Store) getRecent(key []byte) (value []byte, ok, known bool) {
	r, found := s.live.get(key)
	if !found && s.frozen != nil {
		r, found = s.frozen.rows.get(key)
	}
	return r.value, found && r.state != dead, found || s.empty
}

// getStored is Get without the overlays. Any goroutine may call it.
func (s *Store) getStored(txn *badger.Txn, key []byte) (value []byte, ok bool, err error) {
	item, err := txn.Get(key)
	err = cmp.Or(s.guard.check(), err)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("store: get: %w", err)
	}
	stored, err := item.ValueCopy(nil)
	if err == nil {
		value, err = s.verifyValue(key, stored)
	}
	if err != nil {
		return nil, false, fmt.Errorf("store: get: %w", err)
	}
	return value, true, nil
}

// Bytes is the size of the live overlay, overhead included.
func (s *Store) Bytes() int { return s.live.bytes }

// Replayed reports that every group has replayed as far as Badger may have been ahead at Open.
// Elision resumes when the next checkpoint completes.
func (s *Store) Replayed() { s.replayed = true }
