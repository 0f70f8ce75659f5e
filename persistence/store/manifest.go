package store

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/dgraph-io/badger/v4/pb"
	"google.golang.org/protobuf/proto"
)

const (
	// manifestHeader is Badger's magic number and version.
	manifestHeader = 8
	// recordHeader is a record's length and checksum.
	recordHeader = 8
)

// manifestRecord is one atomic change set of the manifest.
type manifestRecord struct {
	end      int64 // in the manifest
	afterGap bool  // bytes that are no record come before it
	created  []*pb.ManifestChange
	deleted  []uint64
}

// manifestRecords decodes the records from the offset from on. It skips what is no record,
// because Badger goes on appending after a write that failed halfway.
func manifestRecords(data []byte, from int64) (records []manifestRecord) {
	for at, end := from, from; at+recordHeader <= int64(len(data)); at++ {
		n, body := int64(binary.BigEndian.Uint32(data[at:])), data[at+recordHeader:]
		var set pb.ManifestChangeSet
		if n > int64(len(body)) || n == 0 && at != manifestHeader || // only a new manifest has an empty record
			crc32.Checksum(body[:n], castagnoli) != binary.BigEndian.Uint32(data[at+4:]) || proto.Unmarshal(body[:n], &set) != nil {
			continue
		}
		r := manifestRecord{end: at + recordHeader + n, afterGap: at != end}
		for _, c := range set.GetChanges() {
			if c.GetOp() == pb.ManifestChange_CREATE {
				r.created = append(r.created, c)
			} else {
				r.deleted = append(r.deleted, c.GetId())
			}
		}
		records, end, at = append(records, r), r.end, r.end-1
	}
	return records
}

// flush reports whether the record is a memtable flush: one new level 0 table and nothing
// else.
func (r manifestRecord) flush() bool {
	return len(r.created) == 1 && len(r.deleted) == 0 && r.created[0].GetLevel() == 0
}

// tableSet holds the change that created each table, by the table's number.
type tableSet map[uint64]*pb.ManifestChange

func tablesOf(records []manifestRecord) tableSet {
	set := tableSet{}
	for _, r := range records {
		for _, c := range r.created {
			set[c.GetId()] = c
		}
		for _, id := range r.deleted {
			delete(set, id)
		}
	}
	return set
}

// manifest returns a manifest that lists the tables, with the header of another.
func (set tableSet) manifest(other []byte) ([]byte, error) {
	var all []*pb.ManifestChange
	for _, id := range slices.Sorted(maps.Keys(set)) {
		all = append(all, set[id])
	}
	return appendRecord(slices.Clone(other[:manifestHeader]), all...)
}

func appendRecord(data []byte, changes ...*pb.ManifestChange) ([]byte, error) {
	body, err := proto.Marshal(&pb.ManifestChangeSet{Changes: changes})
	data = binary.BigEndian.AppendUint32(data, uint32(len(body)))
	return append(binary.BigEndian.AppendUint32(data, crc32.Checksum(body, castagnoli)), body...), err
}

// effective leaves out the compactions that failed after their record was written. Badger then
// deletes their new tables and keeps the old ones. With undo it also leaves out the latest
// compactions as long as all their old tables exist, because guard has not accepted those.
func effective(records []manifestRecord, present map[uint64]bool, undo bool) (kept []manifestRecord) {
	existed := maps.Clone(present) // just after the record at hand
	for _, r := range slices.Backward(records) {
		oldExist := len(r.deleted) > 0 && !slices.ContainsFunc(r.deleted, func(id uint64) bool { return !existed[id] })
		newMissing := false
		for _, c := range r.created {
			newMissing = newMissing || !existed[c.GetId()]
			delete(existed, c.GetId())
		}
		if oldExist && (newMissing || undo) {
			continue
		}
		for _, id := range r.deleted {
			existed[id], undo = true, false
		}
		kept = append(kept, r)
	}
	slices.Reverse(kept)
	return kept
}

// passedOver reports whether Badger compacted a later flush out of level 0 without the table of
// the first record. It always takes the oldest table there, so it never had this one. A compaction
// within level 0 changes the order, and ends the search.
func passedOver(records []manifestRecord) bool {
	later := map[uint64]bool{}
	for _, r := range records[1:] {
		switch {
		case r.flush():
			later[r.created[0].GetId()] = true
		case len(r.created) > 0 && r.created[0].GetLevel() == 0:
			return false
		case slices.ContainsFunc(r.deleted, func(id uint64) bool { return later[id] }):
			return true
		}
	}
	return false
}
