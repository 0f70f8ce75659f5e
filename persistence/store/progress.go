package store

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"os"
	"path/filepath"

	"github.com/rookery-im/rookery/internal/atomicfile"
)

const progressName = "PURGED"

// progress is how far Purge has come. A purge is under way while Done is below Target.
type progress struct {
	Done   uint64 // nothing is left of what was deleted or overwritten up to this version
	Target uint64
	Sweep  int    // sweepRows or sweepTombstones
	Cursor []byte // the sweep is done with all lower keys
	// Wasted is the bytes of obsolete versions that stay in each table, without their values.
	Wasted map[uint64]int64
}

// readProgress needs no file: the next purge then inspects every table.
func readProgress(dir string) progress {
	p := progress{Wasted: map[uint64]int64{}}
	if readRecord(filepath.Join(dir, progressName), &p) != nil {
		return progress{Wasted: map[uint64]int64{}}
	}
	return p
}

// dropStaleProgress removes the file after a rollback. A release that ignores it counts on from the
// newest version in the tables, so it may have written versions below Done.
func dropStaleProgress(dir string) error {
	if m, err := readMarks(dir); err != nil || m.KnowsProgress {
		return err
	}
	return os.RemoveAll(filepath.Join(dir, progressName)) // the folder is synced before the next marks
}

func (s *Store) saveProgress() error {
	return writeRecord(filepath.Join(s.cfg.Dir, progressName), s.purged)
}

var errBadRecord = errors.New("the file does not match its checksum")

// writeRecord replaces a file with a value and its checksum.
func writeRecord(path string, value any) error {
	var buf bytes.Buffer
	if err := gob.NewEncoder(&buf).Encode(value); err != nil {
		return err
	}
	return atomicfile.Write(path, appendWithChecksum(nil, nil, buf.Bytes()))
}

func readRecord(path string, into any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	n := len(data) - checksumBytes
	if n <= 0 || binary.BigEndian.Uint32(data[n:]) != checksum(nil, data[:n]) {
		return errBadRecord
	}
	return gob.NewDecoder(bytes.NewReader(data[:n])).Decode(into)
}
