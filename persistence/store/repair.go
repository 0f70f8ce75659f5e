package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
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
	if err := s.guard.check(); err != nil {
		return err
	}
	if err := s.followRoom(); err != nil || !s.needsRepair {
		return err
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
	if err := resyncManifest(s.cfg.Dir, s.sync); err != nil {
		return err
	}
	// The kernel may have lost a part of the file. A compaction can cause a brief difference too,
	// and the next repair then succeeds.
	if _, err := unusedTables(s.cfg.Dir, keyCounts(s.db)); err != nil {
		return err
	}
	return s.flushMemTableLocked(ctx)
}

// resyncManifest writes the manifest over itself, and syncs it. Badger only appends to the file,
// so it may do so meanwhile.
func resyncManifest(dir string, sync func(path string) error) error {
	f, err := os.OpenFile(filepath.Join(dir, manifestName), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(f)
	if err == nil {
		_, err = f.WriteAt(data, 0)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return sync(f.Name())
}
