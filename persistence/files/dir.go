package files

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/reread"
)

// ErrNoSpace means that a write would use up Config.Reserve.
var ErrNoSpace = errors.New("too little disk space is left for media")

const private = 0o700

// Config configures a Dir.
type Config struct {
	// Path is the folder. It is created with the first file, and its parent must exist.
	Path string
	// ReadOnly makes Open leave the unfinished files. The caller must only read.
	ReadOnly bool
	// Reserve is how many bytes must stay free on the file system.
	Reserve int64
	// Free returns the free bytes of a folder's file system.
	Free func(folder string) (int64, error)
	// Mounted, if set, fails while the folder is not on its disk. Nothing is written then.
	Mounted func() error
	// Mount, if set, makes every call fail with reread.ErrSilent while the disk gives no answer.
	Mount *reread.Mount
}

// Dir is a node's media folder.
type Dir struct {
	cfg          Config
	count, bytes atomic.Int64
	// promised is the space that open spools may still fill without asking again.
	promised atomic.Int64

	mu      sync.Mutex      // held while a name or a folder is added or removed
	durable map[string]bool // folders that are known to be synced
}

// Open deletes the unfinished files of an earlier run, and counts the others. It succeeds without the disk.
func Open(cfg Config) (*Dir, error) {
	if cfg.Mounted == nil {
		cfg.Mounted = func() error { return nil }
	}
	d := &Dir{cfg: cfg, durable: map[string]bool{}}
	if cfg.ReadOnly {
		return d, nil
	}
	err := cfg.Mount.Do(func() error { return os.RemoveAll(d.tmp()) })
	if err != nil {
		err = fmt.Errorf("files: delete unfinished uploads: %w", err)
	} else {
		_, err = d.List()
	}
	if err != nil && !errors.Is(err, reread.ErrSilent) && cfg.Mount.Do(cfg.Mounted) == nil {
		return nil, err
	}
	return d, nil
}

func (d *Dir) tmp() string { return filepath.Join(d.cfg.Path, "tmp") }

func (d *Dir) path(name string) string { return filepath.Join(d.cfg.Path, name[:2], name) }

// Usage returns the number and the total size of the stored files.
func (d *Dir) Usage() (count, bytes int64) { return d.count.Load(), d.bytes.Load() }

// List returns the size of each stored file by name, and corrects Usage. It ignores files
// that this package did not name.
func (d *Dir) List() (map[string]int64, error) {
	countBefore, bytesBefore := d.Usage()
	sizes, total := map[string]int64{}, int64(0)
	err := d.walk(d.cfg.Path, func(name string, size int64) { sizes[name], total = size, total+size })
	if err == nil {
		err = d.cfg.Mount.Do(func() error { // the holder of mu may wait for the disk
			d.mu.Lock()
			defer d.mu.Unlock()
			// The sums are exact only if nothing was added or removed meanwhile.
			if count, bytes := d.Usage(); count == countBefore && bytes == bytesBefore {
				d.count.Store(int64(len(sizes)))
				d.bytes.Store(total)
			}
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("files: list: %w", err)
	}
	return sizes, nil
}

// walk visits the stored files below a folder. Each step is a call of its own, because a whole walk may take minutes.
func (d *Dir) walk(folder string, visit func(name string, size int64)) error {
	entries, err := reread.Call(d.cfg.Mount, func() ([]fs.DirEntry, error) { return os.ReadDir(folder) })
	for _, entry := range entries {
		if unlessMissing(err) != nil {
			break
		}
		name := entry.Name()
		if path := filepath.Join(folder, name); entry.IsDir() {
			err = d.walk(path, visit)
		} else if ident.IsFileName(name) && path == d.path(name) {
			var info fs.FileInfo
			if info, err = reread.Call(d.cfg.Mount, entry.Info); err == nil {
				visit(name, info.Size())
			}
		}
	}
	return unlessMissing(err)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Size returns the size of a stored file, or false if there is none or the disk is silent.
func (d *Dir) Size(name string) (int64, bool) {
	size, err := reread.Call(d.cfg.Mount, func() (int64, error) { return d.size(name) })
	return size, err == nil
}

func (d *Dir) size(name string) (int64, error) {
	info, err := os.Stat(d.path(name))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Open opens a stored file at an offset. Its bytes are unchecked.
func (d *Dir) Open(name string, offset int64) (*File, error) {
	return d.openFile(func() (*os.File, error) {
		f, err := os.Open(d.path(name))
		if err != nil {
			return nil, cmp.Or(d.cfg.Mounted(), err) // a file on a missing disk is not lost
		}
		if _, err := f.Seek(offset, io.SeekStart); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return f, nil
	})
}

// Remove deletes a stored file, if there is one. A crash may bring it back.
func (d *Dir) Remove(name string) error {
	return d.cfg.Mount.Do(func() error { return d.remove(name) })
}

func (d *Dir) remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	size, absent := d.size(name)
	if absent != nil {
		return nil
	}
	if err := os.Remove(d.path(name)); err != nil {
		return fmt.Errorf("files: %w", err)
	}
	d.count.Add(-1)
	d.bytes.Add(-size)
	return nil
}

// add gives a synced file its name, replacing any file of that name.
func (d *Dir) add(from, name string, size int64) error {
	folder := filepath.Dir(d.path(name))
	if err := d.makeFolder(folder); err != nil {
		return err
	}
	d.mu.Lock()
	replaced, absent := d.size(name)
	err := os.Rename(from, d.path(name))
	if err == nil {
		d.bytes.Add(size - replaced)
		if absent != nil {
			d.count.Add(1)
		}
	}
	d.mu.Unlock()
	if err != nil {
		return err
	}
	return syncFolder(folder)
}

// makeFolder durably creates a folder directly below Config.Path, and that path too. An existing
// folder is synced once as well, because an earlier run may have ended before it did so.
func (d *Dir) makeFolder(folder string) error {
	if err := d.cfg.Mounted(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, path := range []string{d.cfg.Path, folder} {
		err := os.Mkdir(path, private)
		if errors.Is(err, fs.ErrExist) && d.durable[path] {
			continue
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		delete(d.durable, path)
		if err := syncFolder(filepath.Dir(path)); err != nil {
			return err
		}
		d.durable[path] = true
	}
	return nil
}

func syncFolder(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// CheckSpace returns ErrNoSpace if size more bytes would use up the reserve.
func (d *Dir) CheckSpace(size int64) error {
	free, err := reread.Call(d.cfg.Mount, func() (int64, error) {
		free, err := d.cfg.Free(d.cfg.Path)
		if errors.Is(err, fs.ErrNotExist) {
			return d.cfg.Free(filepath.Dir(d.cfg.Path))
		}
		return free, err
	})
	if err != nil {
		return fmt.Errorf("files: free space: %w", err)
	}
	if free-d.promised.Load()-size < d.cfg.Reserve {
		return fmt.Errorf("%w: %d MiB are free, and %d MiB are reserved for messages", ErrNoSpace, free>>20, d.cfg.Reserve>>20)
	}
	return nil
}
