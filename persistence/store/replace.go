package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"github.com/dgraph-io/ristretto/v2/z"

	"github.com/rookery-im/rookery/internal/atomicfile"
)

// rewriteTable replaces a table with a copy that lacks its obsolete versions. The copy takes the
// file's name, so the manifest does not change, and a crash leaves one of the two.
func (s *Store) rewriteTable(level int, n *inspection) error {
	old, db := n.table, s.db.Opts()
	if err := verifyTable(old.Filename()); err != nil { // the copy would give a damaged block a valid checksum
		return err
	}
	options := table.Options{
		TableSize: uint64(db.BaseTableSize), BlockSize: db.BlockSize, BloomFalsePositive: db.BloomFalsePositive,
		ChkMode: db.ChecksumVerificationMode, Compression: db.Compression,
	}
	b := table.NewTableBuilder(options)
	defer b.Close()
	// The fillers also keep a table of level 0 from being dropped, which passedOver relies on.
	fill := func(key []byte) {
		if level == 0 {
			b.Add(y.KeyWithTs(key, oldestVersion), y.ValueStruct{Meta: deleteBit}, 0)
		}
	}
	if bytes.Compare(filler, firstKey(old)) <= 0 { // a shorter key of zeros comes before it
		fill(filler)
	}
	for v, verdict := range n.all {
		if verdict < obsolete {
			b.Add(y.KeyWithTs(v.key, v.ts), v.value, 0)
		}
	}
	if n.damage != nil {
		return n.damage
	}
	if fill(lastFiller); b.Empty() {
		return s.dropTable(level, old)
	}
	data := b.Finish()
	if err := s.ensureReserve(s.cfg.Reserve/2, int64(len(data))); err != nil {
		return err
	}
	if err := atomicfile.Write(old.Filename(), data); err != nil {
		return err
	}
	s.cfg.Metrics.PurgeBytes.Add(float64(len(data)))
	if err := s.interrupted(); err != nil {
		return err
	}
	file, err := z.OpenMmapFile(old.Filename(), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	copied, err := table.OpenTable(file, options)
	if err != nil {
		return err
	}
	s.tree.Levels[level].Replace(old, copied)
	// Badger would delete the file by its name, which is now the copy's.
	s.retired = append(s.retired, retiredTable{old, func() error { return old.Close(-1) }})
	return nil
}

// halfReplaced reports whether a failed rewriteTable may have left the copy under the table's name.
func halfReplaced(t *table.Table) bool {
	open, openErr := t.Fd.Stat()
	named, namedErr := os.Stat(t.Filename())
	return openErr != nil || namedErr != nil || !os.SameFile(open, named)
}

// dropTable deletes a table of which nothing is needed.
func (s *Store) dropTable(level int, old *table.Table) error {
	record, err := appendRecord(nil, &pb.ManifestChange{Id: old.ID(), Op: pb.ManifestChange_DELETE})
	if err != nil {
		return err
	}
	if err := s.lockWriter(); err != nil { // no checkpoint may mark a record that is then taken back
		return err
	}
	defer s.writer.Unlock()
	manifest, unlock := s.tree.LockManifest()
	defer unlock()
	end, err := manifest.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if _, err = manifest.Write(record); err == nil {
		err = s.sync(manifest.Name())
	}
	if err != nil {
		_, undoErr := manifest.Seek(end, io.SeekStart)
		if undoErr = errors.Join(undoErr, manifest.Truncate(end)); undoErr != nil {
			return s.fail(errors.Join(err, undoErr))
		}
		return s.syncFailed(err)
	}
	s.tree.Levels[level].Replace(old)
	s.retired = append(s.retired, retiredTable{old, old.DecrRef})
	return nil
}

// retiredTable is in no level, but may still have readers.
type retiredTable struct {
	table   *table.Table
	release func() error
}

// releaseRetired releases the retired tables that have no readers.
func (s *Store) releaseRetired() (err error) {
	s.retired = slices.DeleteFunc(s.retired, func(r retiredTable) bool {
		unused := !s.tree.HasReaders(r.table)
		if unused {
			err = errors.Join(err, r.release())
		}
		return unused
	})
	return err
}

// awaitRetired waits until the retired tables are gone for good. Until then a crash can bring
// their rows back, so the tombstones of those rows must stay.
func (s *Store) awaitRetired(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	if err := await(ctx, "the readers of a table", func() (bool, error) {
		err := s.releaseRetired()
		return len(s.retired) == 0, err
	}); err != nil {
		return err
	}
	return s.sync(s.cfg.Dir)
}

// awaitUnlisted is awaitRetired for every table file that Badger does not use: the input of a
// compaction that still has readers, and the remains of a failed write or removal.
func (s *Store) awaitUnlisted(ctx context.Context) error {
	if err := s.awaitRetired(ctx); err != nil {
		return err
	}
	unlisted, err := s.unlistedTables()
	if err != nil || len(unlisted) == 0 {
		return errors.Join(err, s.sync(s.cfg.Dir))
	}
	if err := s.lockWriter(); err != nil {
		return err
	}
	defer s.writer.Unlock()
	if s.level0() >= crowdedLevel0 {
		return errCrowded
	}
	if err := s.ensureWritable(ctx); err != nil {
		return err
	}
	// After a flush their readers have ended, and a table that was being written is listed.
	if err := s.flushMemTableLocked(ctx); err != nil {
		return err
	}
	inUse := keyCounts(s.db)
	for _, id := range unlisted {
		if _, listed := inUse[id]; !listed {
			if err := os.RemoveAll(table.NewFilename(id, s.cfg.Dir)); err != nil {
				return fmt.Errorf("remove an unused table: %w", err)
			}
		}
	}
	return s.sync(s.cfg.Dir)
}

func (s *Store) unlistedTables() (ids []uint64, err error) {
	entries, err := os.ReadDir(s.cfg.Dir)
	inUse := keyCounts(s.db)
	for _, e := range entries {
		id, isTable := table.ParseFileID(e.Name())
		if _, listed := inUse[id]; isTable && !listed && !e.IsDir() {
			ids = append(ids, id)
		}
	}
	return ids, err
}
