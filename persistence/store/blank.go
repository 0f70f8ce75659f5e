package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"sort"

	"github.com/dgraph-io/badger/v4/fb"
	"github.com/dgraph-io/badger/v4/table"
)

// Blanking overwrites obsolete values in a table's file with zeros, and corrects the checksums of
// their blocks. No other byte changes, so readers go on meanwhile.
//
// A power cut can leave half of that. So the new pages are first written to a journal, from which
// Open writes them again.

const (
	journalName = "BLANKING"
	pageBytes   = 4 << 10
)

// block is where a block lies in its table: content, then the checksum as a protobuf, and then
// four bytes with the checksum's length.
type block struct{ start, sum, end int }

// offset is where the value begins in its table.
func (v version) offset() int { return cap(v.table.Data) - cap(v.value.Value) }

// blank reports whether nothing is left of the value. Its last byte is blanking's to choose.
func (v version) blank() bool {
	return v.tombstone() || written(v.value.Value[:len(v.value.Value)-1]) == 0
}

// trailerStart returns where the checksum of a block or table begins.
func trailerStart(data []byte, end int) int {
	return end - 4 - int(binary.BigEndian.Uint32(data[end-4:]))
}

// verifiedBlock returns the block of a version, or ErrDamaged.
func verifiedBlock(v version) (block, error) {
	data := v.table.Data
	index := fb.GetRootAsTableIndex(data[trailerStart(data, len(data))-4-v.table.IndexSize():], 0)
	var at fb.BlockOffset
	index.Offsets(&at, sort.Search(index.OffsetsLength(), func(i int) bool {
		return index.Offsets(&at, i) && int(at.Offset()) > v.offset()
	})-1)
	end := int(at.Offset() + at.Len())
	b := block{int(at.Offset()), trailerStart(data, end), end - 4}
	if !bytes.Equal(blockChecksum(data[b.start:b.sum]), data[b.sum:b.end]) {
		return b, fmt.Errorf("%w: the block at byte %d of %s does not match its checksum", ErrDamaged, b.start, v.table.Filename())
	}
	return b, nil
}

// blockChecksum encodes Badger's pb.Checksum.
func blockChecksum(content []byte) []byte {
	const sumField = 2 << 3
	sum := crc32.Checksum(content, castagnoli)
	if sum == 0 {
		return nil
	}
	return binary.AppendUvarint([]byte{sumField}, uint64(sum))
}

// blanking collects the changes to one table.
type blanking struct {
	table  *table.Table
	blocks map[block]blankedBlock
	bytes  int64 // about what they take to write, with the journal
}

type blankedBlock struct {
	content []byte
	spare   int // the last byte of a blanked value
}

func (b *blanking) add(v version) error {
	if v.blank() {
		return nil
	}
	at, err := verifiedBlock(v)
	if err != nil {
		return err
	}
	content := b.blocks[at].content
	if content == nil {
		content = bytes.Clone(b.table.Data[at.start:at.sum])
		b.bytes += 2 * int64(len(content)+pageBytes)
	}
	from, to := v.offset()-at.start, v.offset()-at.start+len(v.value.Value)
	clear(content[from:to])
	b.blocks[at] = blankedBlock{content, to - 1}
	return nil
}

// sealed returns the block with its checksum. That is a varint, and must keep its length, so the
// spare byte is varied. For one block in 2,000 no value fits.
func (b blankedBlock) sealed(sumBytes int) ([]byte, bool) {
	for spare := range 256 {
		b.content[b.spare] = byte(spare)
		if sum := blockChecksum(b.content); len(sum) == sumBytes {
			return append(b.content, sum...), true
		}
	}
	return nil, false
}

// journal is the new pages of one table, by their offsets.
type journal struct {
	Table uint64
	Size  int64
	Pages map[int][]byte
}

// journal is false if the table has to be rewritten instead.
func (b *blanking) journal() (journal, bool) {
	j, old := journal{b.table.ID(), b.table.Size(), map[int][]byte{}}, b.table.Data
	for at, blanked := range b.blocks {
		data, ok := blanked.sealed(at.end - at.sum)
		if !ok {
			return j, false
		}
		for i := at.start; i < at.end; {
			page := i - i%pageBytes
			if j.Pages[page] == nil {
				j.Pages[page] = bytes.Clone(old[page:min(page+pageBytes, len(old))])
			}
			i += copy(j.Pages[page][i-page:], data[i-at.start:])
		}
	}
	return j, true
}

func (s *Store) blank(j journal) error {
	size := 2 * int64(len(j.Pages)) * pageBytes
	if err := s.ensureReserve(s.cfg.Reserve/2, size); err != nil {
		return err
	}
	if err := writeRecord(filepath.Join(s.cfg.Dir, journalName), j); err != nil {
		return err
	}
	s.cfg.Metrics.PurgeBytes.Add(float64(size))
	if err := s.interrupted(); err != nil {
		return err
	}
	return j.finish(s.cfg.Dir)
}

// finishBlanking carries out the journal, if there is one.
func finishBlanking(dir string) error {
	var j journal
	switch err := readRecord(filepath.Join(dir, journalName), &j); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil && !errors.Is(err, errBadRecord): // the table's own checksums tell whether it needed a damaged journal
		return err
	}
	return j.finish(dir)
}

func (j journal) finish(dir string) error {
	if err := j.write(dir); err != nil && !errors.Is(err, fs.ErrNotExist) { // a compaction has taken the table
		return err
	}
	return os.Remove(filepath.Join(dir, journalName))
}

func (j journal) write(dir string) error {
	f, err := os.OpenFile(table.NewFilename(j.Table, dir), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() != j.Size {
		return err
	}
	for at, page := range j.Pages {
		if _, err := f.WriteAt(page, int64(at)); err != nil {
			return err
		}
	}
	return f.Sync()
}

// applyJournal changes a copy of a table as the journal says, and reports whether that is for this table.
func applyJournal(path string, data []byte) bool {
	var j journal
	id, _ := table.ParseFileID(path)
	if readRecord(filepath.Join(filepath.Dir(path), journalName), &j) != nil || j.Table != id || j.Size != int64(len(data)) {
		return false
	}
	for at, page := range j.Pages {
		copy(data[at:], page)
	}
	return true
}
