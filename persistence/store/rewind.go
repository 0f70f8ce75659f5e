package store

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/table"
	"google.golang.org/protobuf/proto"
)

// manifestHeader is Badger's magic number and version.
const manifestHeader = 8

// rewindManifest truncates the manifest before its first missing table, if a power cut
// explains that table's absence. Otherwise it returns cause.
//
// Badger flushes a memtable log to a table, records the table in the manifest, syncs the
// manifest and removes the log. It does not sync the directory. On a file system such as
// btrfs, a power cut can then leave a manifest that names a table whose directory entry was
// lost. Changes to one directory do persist in order, so the log still exists, and the next
// open flushes it again.
//
// A table that was deleted by hand looks the same. That is damage only if the table held rows
// of the last checkpoint, because later rows are in the Raft log. So the checkpoint's tables
// must exist, and so must its memtable logs, except those that earlier manifest records show
// as flushed.
func rewindManifest(cfg Config, cause error) error {
	m, err := readMarks(cfg.Dir)
	if err != nil {
		return err
	}
	path := filepath.Join(cfg.Dir, manifestName)
	data, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("store: open: %w", err)
	}
	from, logsGone := int64(-1), 0
	if m.absent {
		from = manifestHeader // no checkpoint yet: the Raft log has everything
	}
	for _, k := range m.Files {
		inode, born, ok := identify(filepath.Join(cfg.Dir, k.Name))
		same := ok && inode == k.Inode && born == k.Born
		switch {
		case k.Name == manifestName && same:
			from = k.Length
		case strings.HasSuffix(k.Name, memSuffix) && !same:
			logsGone++
		}
	}
	if from < 0 || from > int64(len(data)) {
		return cause
	}
	end, flushed := presentPrefix(cfg.Dir, data, from)
	if end == int64(len(data)) || logsGone > flushed {
		return cause
	}
	cfg.Logger.Warn("a power cut lost a table that Badger's manifest names; rewinding the manifest. No acknowledged data is affected", "err", cause, "bytes", int64(len(data))-end)
	if err := os.Truncate(path, end); err != nil {
		return fmt.Errorf("store: open: rewind the manifest: %w", err)
	}
	if err := syncFile(path); err != nil {
		return fmt.Errorf("store: open: rewind the manifest: %w", err)
	}
	return nil
}

// presentPrefix reads the manifest from the record at from. It returns the end of the longest
// run of records whose new tables all exist or were deleted later, and the number of flushes
// in that run.
func presentPrefix(dir string, data []byte, from int64) (end int64, flushed int) {
	records := manifestRecords(data, from)
	removed := map[uint64]bool{}
	for _, r := range records {
		for _, c := range r.changes {
			if c.GetOp() == pb.ManifestChange_DELETE {
				removed[c.GetId()] = true
			}
		}
	}
	end = from
	for _, r := range records {
		for _, c := range r.changes {
			if c.GetOp() != pb.ManifestChange_CREATE || removed[c.GetId()] {
				continue
			}
			if _, err := os.Stat(table.NewFilename(c.GetId(), dir)); err != nil {
				return end, flushed
			}
		}
		if r.flush() {
			flushed++
		}
		end = r.end
	}
	return int64(len(data)), flushed
}

// manifestRecord is one atomic change set of the manifest.
type manifestRecord struct {
	end     int64 // in the manifest
	changes []*pb.ManifestChange
}

// manifestRecords decodes the records from the offset from on.
func manifestRecords(data []byte, from int64) []manifestRecord {
	var records []manifestRecord
	for at := from; int64(len(data))-at > 8; {
		n := int64(binary.BigEndian.Uint32(data[at:]))
		if n > int64(len(data))-at-8 {
			break // a torn tail, which Badger cuts off
		}
		at += 8
		var set pb.ManifestChangeSet
		if err := proto.Unmarshal(data[at:at+n], &set); err != nil {
			break
		}
		at += n
		records = append(records, manifestRecord{at, set.GetChanges()})
	}
	return records
}

// flush reports whether the record is a memtable flush: one new level 0 table and nothing
// else.
func (r manifestRecord) flush() bool {
	return len(r.changes) == 1 && r.changes[0].GetOp() == pb.ManifestChange_CREATE && r.changes[0].GetLevel() == 0
}
