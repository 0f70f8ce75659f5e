package store

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
)

// Badger's read-only mode refuses the memtable logs that a crash leaves, and cannot correct a
// manifest. So a read-only store opens a temporary folder, which has links to the tables, new
// tables made of the logs, and a manifest of both.

func openReadOnly(cfg Config) (*Store, error) {
	v, set, err := verifyReadOnly(cfg)
	if err != nil {
		return nil, err
	}
	if cfg.Dir, err = os.MkdirTemp("", "rookery-store-"); err == nil {
		if err = mirror(cfg, v, set); err != nil {
			err = errors.Join(err, os.RemoveAll(cfg.Dir))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("store: copy the newest rows to a temporary directory (TMPDIR sets its location): %w", err)
	}
	s, err := openBadger(cfg, memTables)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(cfg.Dir))
	}
	return s, nil
}

// verifyReadOnly is verifyAll without its repairs.
func verifyReadOnly(cfg Config) (*inventory, tableSet, error) {
	dir, err := filepath.Abs(cfg.Dir)
	if err = errors.Join(err, knownDamage(dir), verifyMarks(dir)); err != nil {
		return nil, nil, err
	}
	v, err := readInventory(dir)
	if err != nil {
		return nil, nil, fmt.Errorf("store: open: %w", err)
	}
	set, differs, err := v.tables()
	if err == nil && !differs {
		_, err = manifestTables(cfg, filepath.Join(dir, manifestName))
	}
	if err != nil {
		return nil, nil, err
	}
	var paths []string
	for id := range set {
		paths = append(paths, table.NewFilename(id, dir))
	}
	return v, set, verifyEach(paths)
}

// mirror fills cfg.Dir.
func mirror(cfg Config, v *inventory, set tableSet) error {
	if err := flushCopies(cfg, v.dir); err != nil {
		return err
	}
	flushed, err := readInventory(cfg.Dir)
	if err != nil {
		return err
	}
	offset := uint64(len(flushed.present)) // they are numbered from 1
	for id := range set {
		offset = max(offset, id)
	}
	all := tableSet{}
	for id, c := range tablesOf(flushed.records) {
		c.Id, all[id+offset] = id+offset, c
		err = errors.Join(err, os.Rename(table.NewFilename(id, cfg.Dir), table.NewFilename(id+offset, cfg.Dir)))
	}
	for id, c := range set {
		all[id] = c
		err = errors.Join(err, os.Symlink(table.NewFilename(id, v.dir), table.NewFilename(id, cfg.Dir)))
	}
	data, encodeErr := all.manifest(v.manifest)
	return errors.Join(err, encodeErr, os.WriteFile(filepath.Join(cfg.Dir, manifestName), data, 0o600))
}

// flushCopies has Badger turn copies of a directory's memtable logs into tables in cfg.Dir.
func flushCopies(cfg Config, from string) error {
	logs, err := logPaths(from)
	if err != nil {
		return err
	}
	need := int64(4 * mib) // for the tables, and Badger's small files
	for _, path := range logs {
		data, err := os.ReadFile(path)
		if to, n := filepath.Join(cfg.Dir, filepath.Base(path)), written(data); err == nil && len(data) > 0 {
			need += 2 * int64(n)
			err = errors.Join(os.WriteFile(to, data[:n], 0o600), os.Truncate(to, int64(len(data))))
		}
		if err != nil {
			return err
		}
	}
	if free, err := freeBytes(cfg.Dir); err == nil && free < need { // Badger would die with SIGBUS
		return fmt.Errorf("%w: %d MiB are needed in %s", ErrNoSpace, need/mib, cfg.Dir)
	}
	db, err := badger.OpenManaged(cfg.badger().WithNumCompactors(0).WithNumLevelZeroTablesStall(math.MaxInt32))
	if err != nil {
		return err
	}
	return db.Close()
}
