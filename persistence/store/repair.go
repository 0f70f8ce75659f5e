package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
)

// After a failed sync, the kernel may treat the unwritten pages as clean, so that the next sync
// succeeds without them. The store therefore writes their content again before it trusts a sync.
// Only memtable logs and the manifest need that: Badger uses no table whose sync has failed.

// syncFailed records a failed sync. The caller holds writer.
func (s *Store) syncFailed(err error) error {
	s.needsRepair = s.needsRepair || !outOfDescriptors(err)
	return fmt.Errorf("store: %w", err)
}

// ensureWritable returns nil if the store may be written, and first repairs it after a failed
// sync. The caller holds writer.
func (s *Store) ensureWritable(ctx context.Context) error {
	if s.broken != nil {
		return fmt.Errorf("%w: %w", ErrBroken, s.broken)
	}
	if !s.needsRepair {
		return nil
	}
	if err := s.repair(ctx); err != nil {
		return fmt.Errorf("store: repair after a failed sync: %w", err)
	}
	s.needsRepair = false
	s.cfg.Logger.Info("repaired the store after a failed sync")
	return nil
}

// repair replaces the memtable logs with tables, which Badger builds from memory. The manifest
// comes first, because that also shows whether the disk works again.
func (s *Store) repair(ctx context.Context) error {
	path := filepath.Join(s.cfg.Dir, manifestName)
	if err := s.rewriteManifest(path); err != nil {
		return err
	}
	if err := s.sync(path); err != nil {
		return err
	}
	return s.flushMemTableLocked(ctx)
}

// rewriteManifest writes the manifest over itself, unless the kernel has lost a part of it.
// Badger only appends to the file, so it may do so meanwhile.
func (s *Store) rewriteManifest(path string) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	data, err := io.ReadAll(f)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	manifest, _, err := badger.ReplayManifestFile(f, 0, s.cfg.badger())
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	// A compaction can cause a brief difference too. The next repair then succeeds.
	for _, t := range s.db.Tables() {
		if _, ok := manifest.Tables[t.ID]; !ok {
			return fmt.Errorf("%s does not list table %d", path, t.ID)
		}
	}
	return nil
}
