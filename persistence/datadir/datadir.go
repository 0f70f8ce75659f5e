package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/mounts"
)

var (
	// ErrInUse means that another process holds the lock.
	ErrInUse = errors.New("datadir: in use")
	// ErrMissing means that a required part is absent.
	ErrMissing = errors.New("datadir: missing")
	// ErrNewer means that the format or feature level is too high for this binary.
	ErrNewer = errors.New("datadir: the format is newer than this version of Rookery")
	// ErrOlder means that the format is too old for this binary.
	ErrOlder = errors.New("datadir: the format is older than this version of Rookery")
	// ErrOrigin means that the directory belongs to another cluster, or was meant to
	// create one rather than join one, or the reverse.
	ErrOrigin = errors.New("datadir: wrong directory for this start")
	// ErrDamaged means that the identity or the clock file cannot be parsed.
	ErrDamaged = errors.New("datadir: damaged")
)

const (
	lockName  = "LOCK"
	logName   = "log"
	storeName = "store"

	private = 0o700
)

// Dir is an open data directory. One goroutine changes its identity; any may read it.
type Dir struct {
	path     string
	lock     *os.File
	readOnly bool
	id       atomic.Pointer[identity] // the identity itself is immutable

	marking      sync.Mutex // held by RefuseAsCopy
	markingMedia sync.Mutex
}

// Open locks the directory and creates what a new one needs. It refuses a directory
// that has lost a part, or whose format or feature level this binary does not support.
func Open(path string) (*Dir, error) {
	if path == "" {
		return nil, errors.New("datadir: no directory is given")
	}
	if err := checkDisk(path); err != nil {
		return nil, err
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("datadir: %w", err)
	}
	if err := makeAll(path); err != nil {
		return nil, fmt.Errorf("datadir: create: %w", err)
	}
	lock, err := acquire(filepath.Join(path, lockName))
	if err != nil {
		return nil, err
	}
	d := &Dir{path: path, lock: lock}
	if err := d.load(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// OpenReadOnly is Open for reading an existing directory, and writes nothing. Its lock keeps a
// node from starting there. The caller must not call the methods that change a directory.
func OpenReadOnly(path string) (*Dir, error) {
	lock, err := acquireShared(filepath.Join(path, lockName))
	if err != nil {
		return nil, err
	}
	d := &Dir{path: path, lock: lock, readOnly: true}
	if err := d.load(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Dir) load() error {
	id, err := readIdentity(d.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !d.readOnly:
		return d.create()
	case err != nil:
		return err
	}
	d.id.Store(&id)
	if d.New() && !d.readOnly {
		return d.makeParts()
	}
	for loop := range d.ShardLoops() {
		err = errors.Join(err,
			d.require(partOf(logName, loop), "it holds acknowledged data that is not in the store yet"),
			d.require(partOf(storeName, loop), "it holds the mailboxes and accounts"))
	}
	return err
}

// create initializes a directory, unless it holds parts of an older one.
func (d *Dir) create() error {
	if err := checkNoRestore(d.path); err != nil {
		return fmt.Errorf("%w: %w", ErrMissing, err)
	}
	for _, part := range []string{logName, storeName} {
		if _, err := os.Lstat(d.part(part)); err == nil {
			return fmt.Errorf("%w: %s has %s/ but no %s file. If you moved the directory, move that file too; otherwise use an empty directory. Never restore an older copy (docs/operators/repair.md)",
				ErrMissing, d.path, part, identityName)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("datadir: %w", err)
		}
	}
	d.id.Store(&identity{Format: baseFormat, Node: uuid.NewString(), State: stateNew})
	// The identity comes first, so that an interrupted start is recognized as new.
	if err := writeIdentity(d.path, *d.id.Load()); err != nil {
		return err
	}
	return d.makeParts()
}

func (d *Dir) makeParts() error {
	for loop := range d.ShardLoops() {
		for _, path := range []string{d.LogOf(loop), d.StoreOf(loop)} {
			if err := os.Mkdir(path, private); err != nil && !errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("datadir: create: %w", err)
			}
		}
	}
	return syncDir(d.path)
}

// RemoveEmptyParts removes the directories that Open made for a log and a store. It is
// for a New directory whose node opens neither.
func (d *Dir) RemoveEmptyParts() {
	_, _ = os.Remove(d.Log()), os.Remove(d.Store()) // they stay if they are not empty
}

// require fails if a part is absent, empty or read-only.
func (d *Dir) require(part, why string) error {
	entries, err := os.ReadDir(d.part(part))
	if err == nil && len(entries) > 0 {
		if d.readOnly {
			return nil
		}
		return writable(d.part(part))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("datadir: %w", err)
	}
	return fmt.Errorf("%w: the %s is missing from %s: %s. Starting without it would silently lose that data. If you moved %s/, move it back. Never restore an older copy: remove the node from the cluster, and start a new one in an empty directory (docs/operators/cluster.md). If this is the only node, use `rookery restore` with a backup (docs/operators/backup.md)",
		ErrMissing, part, d.path, why, part)
}

// Established records that the log and the store exist, and must from now on. Call it
// before anything is acknowledged.
func (d *Dir) Established() error {
	if !d.New() {
		return nil
	}
	return d.change(func(id *identity) { id.State = stateInUse })
}

func (d *Dir) change(change func(*identity)) error {
	id := *d.id.Load()
	change(&id)
	if err := writeIdentity(d.path, id); err != nil {
		return err
	}
	d.id.Store(&id)
	return nil
}

// New is true until Established: log and store may have to be created.
func (d *Dir) New() bool { return d.id.Load().State == stateNew }

// Node is the id of the node, a UUID.
func (d *Dir) Node() string { return d.id.Load().Node }

// Path returns the directory's absolute path.
func (d *Dir) Path() string { return d.path }

// Log returns the directory of the first Raft log.
func (d *Dir) Log() string { return d.part(logName) }

// Store returns the directory of the first store.
func (d *Dir) Store() string { return d.part(storeName) }

// Media returns the directory of media files, which may not exist yet.
func (d *Dir) Media() string { return d.part("media") }

// Gone reports whether the directory has been deleted or moved since it was opened.
func (d *Dir) Gone() bool {
	_, err := os.Stat(d.part(identityName))
	return errors.Is(err, os.ErrNotExist)
}

func (d *Dir) part(name string) string { return filepath.Join(d.path, name) }

// Close releases the lock.
func (d *Dir) Close() error {
	if d.lock == nil {
		return nil
	}
	err := release(d.lock)
	d.lock = nil
	if err != nil {
		return fmt.Errorf("datadir: unlock: %w", err)
	}
	return nil
}

// checkDisk returns an error if the directory's disk is not mounted, even if something exists at path.
func checkDisk(path string) error {
	if err := mounts.Check(path); err != nil {
		return fmt.Errorf("%w: %w", ErrMissing, err)
	}
	// A relative path, such as data/1, is on the disk of the working directory.
	parent := filepath.Dir(filepath.Clean(path))
	if _, err := os.Lstat(parent); filepath.IsAbs(path) && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s does not exist, so the disk of %s may not be mounted; mount it, or create that directory", ErrMissing, parent, path)
	}
	return nil
}

// makeAll creates path with private permissions, and syncs the parent of every
// directory that it creates.
func makeAll(path string) error {
	if info, err := os.Stat(path); err == nil {
		if !info.IsDir() {
			return fmt.Errorf("%s is not a directory", path)
		}
		return nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if target, err := os.Readlink(path); err == nil {
		return fmt.Errorf("%s is a symbolic link to %s, which does not exist; check that its volume is mounted", path, target)
	}
	parent := filepath.Dir(path)
	if err := makeAll(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, private); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(parent)
}

func syncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("datadir: sync: %w", err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return fmt.Errorf("datadir: sync %s: %w", path, err)
	}
	return nil
}

// Identity describes the node that owns a data directory.
type Identity struct {
	Node    string // UUID; empty if the directory has no identity
	Cluster string // UUID; empty until it is known
	// Begun is true if the node has been in use or in a cluster.
	Begun bool
}

// ReadIdentity reads a directory's identity. It takes no lock and creates nothing.
func ReadIdentity(path string) (Identity, error) {
	id, err := readIdentity(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, nil
	}
	if err != nil {
		return Identity{}, err
	}
	return Identity{Node: id.Node, Cluster: id.Cluster, Begun: id.State != stateNew || id.Number != 0}, nil
}
