package store

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dgraph-io/badger/v4/table"

	"github.com/rookery-im/rookery/internal/atomicfile"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// unusedName is a file with the numbers of tables that the manifest names, but that Badger gave up
// because it could not write or sync their record.
const unusedName = "UNUSED"

// errNoTable: the manifest names a table that is not there.
var errNoTable = fmt.Errorf("%w: the manifest names a table that cannot be found", ErrDamaged)

// inventory is a manifest, and the table files beside it.
type inventory struct {
	dir      string
	manifest []byte
	records  []manifestRecord
	present  map[uint64]bool
}

func readInventory(dir string) (*inventory, error) {
	data, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil {
		return nil, err
	}
	v := &inventory{dir: dir, manifest: data, records: manifestRecords(data, manifestHeader), present: map[uint64]bool{}}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if id, ok := table.ParseFileID(e.Name()); ok {
			info, statErr := os.Stat(filepath.Join(dir, e.Name()))
			if !errors.Is(statErr, fs.ErrNotExist) {
				err = errors.Join(err, statErr)
			}
			v.present[id] = statErr == nil && info.Size() > 0 // Badger truncates a table to delete it
		}
	}
	return v, err
}

// tables returns the tables that hold the rows of a closed database, and whether the manifest
// says otherwise. It fails unless it can prove that a missing table holds no row.
func (v *inventory) tables() (set tableSet, differs bool, err error) {
	records := effective(v.records, v.present, true)
	set = tablesOf(records)
	if err := v.dropUnused(set, records); err != nil {
		return nil, false, err
	}
	for _, id := range slices.Sorted(maps.Keys(set)) {
		if !v.present[id] {
			return nil, false, fmt.Errorf("%w: %s (if it is from a failed flush, see docs/operators/troubleshooting.md#the-log-shows-storage-errors)", errNoTable, table.NewFilename(id, v.dir))
		}
	}
	gap := slices.ContainsFunc(v.records, func(r manifestRecord) bool { return r.afterGap })
	if gap {
		err = v.checkGaps()
	}
	return set, gap || !maps.Equal(set, tablesOf(v.records)), err
}

// dropUnused removes from the set the missing tables that hold no row of the last checkpoint.
// Later rows are in the Raft log.
//
// Besides those in UNUSED, these are flushes since the checkpoint, if its memtable logs still exist
// or were flushed earlier. A crash during a failing flush leaves that. So does a power cut on a
// file system such as btrfs, because Badger does not sync the name of a flushed table.
func (v *inventory) dropUnused(set tableSet, records []manifestRecord) error {
	text, err := plaintext.ReadFile(filepath.Join(v.dir, unusedName), mib) // an operator may have written it
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("store: open: %w", err)
	}
	for word := range strings.FieldsSeq(string(text)) {
		if id, err := strconv.ParseUint(word, 10, 64); err == nil && !v.present[id] {
			delete(set, id)
		}
	}
	named := tablesOf(records)
	marked, gone, err := sinceMarks(v.dir)
	logsGone := len(gone)
	for i, r := range records {
		if !r.flush() {
			continue
		}
		id, recent := r.created[0].GetId(), marked >= 0 && r.end > marked
		switch missing := named[id] == r.created[0] && !v.present[id]; {
		case missing && (recent && logsGone <= 0 || passedOver(records[i:])):
			delete(set, id)
		case !missing && recent:
			logsGone--
		}
	}
	return err
}

// checkGaps tells a failed write from a corrupt record, which leaves a table that no record names.
// A table that Badger was writing when it stopped has a higher number than all named ones.
func (v *inventory) checkGaps() error {
	unnamed, highest := maps.Clone(v.present), uint64(0)
	for _, r := range v.records {
		for _, c := range r.created {
			delete(unnamed, c.GetId())
			highest = max(highest, c.GetId())
		}
	}
	for id, present := range unnamed {
		if present && id < highest {
			return fmt.Errorf("%w: %s has a corrupt record, and does not name table %d", ErrDamaged, manifestName, id)
		}
	}
	return nil
}

// correctManifest makes the manifest of a closed database name the tables that hold its rows,
// and shortens a long one.
func correctManifest(cfg Config) error {
	v, err := readInventory(cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("store: open: %w", err)
	}
	set, differs, err := v.tables()
	if err != nil {
		return err
	}
	if differs {
		cfg.Logger.Warn("correcting Badger's manifest after a failed or interrupted flush or compaction. No acknowledged data is affected", "dir", cfg.Dir)
		err = v.replaceManifest(set)
	} else if v.long() || v.reusesNumbers(set) {
		if _, err := manifestTables(cfg, filepath.Join(cfg.Dir, manifestName)); err != nil {
			return err // a new manifest would hide the damage
		}
		err = v.replaceManifest(set)
	}
	if err == nil { // Badger may use the numbers again
		if err = os.Remove(filepath.Join(cfg.Dir, unusedName)); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("store: open: correct the manifest: %w", err)
	}
	return nil
}

// replaceManifest also marks the new manifest, and keeps the marks of the logs that remain.
func (v *inventory) replaceManifest(set tableSet) error {
	data, err := set.manifest(v.manifest)
	if err != nil {
		return err
	}
	path := filepath.Join(v.dir, manifestName)
	if err := atomicfile.Write(path, data); err != nil {
		return err
	}
	m, err := readMarks(v.dir)
	inode, born, ok := identify(path)
	if err != nil || m.absent || !ok {
		return err
	}
	m.Files = slices.DeleteFunc(m.Files, func(k mark) bool {
		there, _ := k.verify(v.dir) // verifyMarks has reported any error
		return !there || k.Name == manifestName
	})
	length, sum, err := measure(path, int64(len(data)))
	if err != nil {
		return err
	}
	m.Files = append(m.Files, mark{Name: manifestName, Inode: inode, Born: born, Length: length, Sum: sum})
	return m.save(v.dir)
}

// unusedTables returns the tables that an open database's manifest names, and that are neither in
// use nor on disk. It fails if a table in use is not named.
func unusedTables(dir string, inUse map[uint64]uint32) (unused []uint64, err error) {
	v, err := readInventory(dir)
	if err != nil {
		return nil, err
	}
	for id := range inUse {
		v.present[id] = true
	}
	set := tablesOf(effective(v.records, v.present, false))
	for id := range inUse {
		if set[id] == nil {
			return nil, fmt.Errorf("%s does not list table %d", filepath.Join(dir, manifestName), id)
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(set)), func(id uint64) bool { return v.present[id] }), nil
}

// noteUnused writes UNUSED. No compaction may run meanwhile.
func noteUnused(dir string, inUse map[uint64]uint32) error {
	unused, err := unusedTables(dir, inUse)
	if len(unused) == 0 {
		return err
	}
	return atomicfile.Write(filepath.Join(dir, unusedName), fmt.Appendln(nil, strings.Trim(fmt.Sprint(unused), "[]")))
}
