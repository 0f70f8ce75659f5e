package files

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"os"
	"sync"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// BlockSize is how many bytes one checksum covers. It is part of the stored format.
const BlockSize = 64 << 10

// spaceStep is how much a spool writes between two checks of the free space.
const spaceStep = 1 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Spool is a file that is being received. It computes the hash and the checksums of
// what is written to it. One goroutine writes; afterwards any number may read.
type Spool struct {
	dir      *Dir
	file     *File
	size     int64
	promised int64 // its part of Dir.promised
	sum      hash.Hash
	blocks   []byte // checksums of the full blocks
	block    uint32 // checksum of the rest

	once     sync.Once // stores the spool, or else deletes it
	storeErr error
}

// NewSpool creates an empty Spool. The caller must close it.
func (d *Dir) NewSpool() (*Spool, error) {
	f, err := d.openFile(func() (*os.File, error) {
		if err := d.makeFolder(d.tmp()); err != nil {
			return nil, err
		}
		return os.CreateTemp(d.tmp(), "")
	})
	if err != nil {
		return nil, fmt.Errorf("files: %w", err)
	}
	return &Spool{dir: d, file: f, sum: sha256.New()}, nil
}

// Write appends to the spool. It fails with ErrNoSpace before it uses up the reserve.
func (s *Spool) Write(p []byte) (int, error) {
	if need := int64(len(p)); need > s.promised {
		step := max(need, spaceStep)
		if err := s.dir.CheckSpace(step); err != nil {
			return 0, err
		}
		s.promise(step)
	}
	if err := s.file.Append(p, s.size); err != nil {
		return 0, err
	}
	s.promise(-int64(len(p)))
	s.sum.Write(p)
	for rest := p; len(rest) > 0; {
		part := rest[:min(len(rest), BlockSize-int(s.size%BlockSize))]
		s.block = crc32.Update(s.block, castagnoli, part)
		if s.size += int64(len(part)); s.size%BlockSize == 0 {
			s.blocks, s.block = binary.BigEndian.AppendUint32(s.blocks, s.block), 0
		}
		rest = rest[len(part):]
	}
	return len(p), nil
}

func (s *Spool) promise(bytes int64) {
	s.promised += bytes
	s.dir.promised.Add(bytes)
}

// Fill appends all of r. It tells an error of r from one of the disk.
func (s *Spool) Fill(r io.Reader) (readErr, writeErr error) {
	buf := blocks.Get().(*[BlockSize]byte)
	defer blocks.Put(buf)
	defer func() { s.promise(-s.promised) }()
	for {
		n, err := r.Read(buf[:])
		if _, err := s.Write(buf[:n]); err != nil {
			return nil, err
		}
		if err == io.EOF { // a wrapped EOF means that the input was cut short
			return nil, nil
		}
		if err != nil {
			return err, nil
		}
	}
}

// Size is how many bytes have been written.
func (s *Spool) Size() int64 { return s.size }

// Describe returns the size, the hash and the checksums of what has been written.
func (s *Spool) Describe() *storepb.MediaFile {
	checksums := s.blocks[:len(s.blocks):len(s.blocks)]
	if s.size%BlockSize != 0 {
		checksums = binary.BigEndian.AppendUint32(checksums, s.block)
	}
	return &storepb.MediaFile{Sha256: s.sum.Sum(nil), Size: uint64(s.size), Checksums: checksums}
}

// Content returns a reader of what has been written. It works after Store too.
func (s *Spool) Content() *io.SectionReader { return io.NewSectionReader(s.file, 0, s.size) }

// Store makes the spool a stored file. The file is durable when Store returns nil. Further
// calls repeat the first result, because a second sync would not report lost pages.
func (s *Spool) Store(name string) error {
	s.once.Do(func() {
		err := s.file.Sync()
		if err == nil {
			err = s.file.mount.Do(func() error { return s.dir.add(s.path(), name, s.size) })
		}
		if err != nil {
			s.storeErr = fmt.Errorf("files: store: %w", err)
			s.delete()
		}
	})
	return s.storeErr
}

// Close releases the spool, and deletes it unless it was stored.
func (s *Spool) Close() {
	s.promise(-s.promised)
	_ = s.file.Close() // Store has synced what matters
	s.once.Do(s.delete)
}

func (s *Spool) path() string { return s.file.file.Name() }

func (s *Spool) delete() {
	cleanUp(s.file.mount, func() error { return os.Remove(s.path()) }) // or else the next start deletes it
}
