package files

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"sync"
	"time"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

var (
	// ErrDamaged means that a copy of a file is too short or has a wrong block.
	ErrDamaged = errors.New("the file is damaged")
	// ErrNoCopy means that no source could supply a block.
	ErrNoCopy = errors.New("no intact copy of the file can be reached")
	// ErrLost comes with ErrNoCopy if every source has responded, so that waiting will not help.
	ErrLost = errors.New("every copy is missing or damaged")
)

var blocks = sync.Pool{New: func() any { return new([BlockSize]byte) }}

// Source is one place that may have a copy of a file.
type Source struct {
	// Open returns the copy's bytes from an offset on.
	Open func(offset int64) (io.ReadCloser, error)
	// Failed, if set, is told why a Reader has left this source.
	Failed func(err error)
	// Local means that the copy is on this node, so that loading several blocks delays none.
	Local bool
}

// Reader reads a file from the first source that has each block intact. It never returns a
// byte that it has not checked.
type Reader struct {
	file    *storepb.MediaFile
	sources []Source
	offset  int64 // of the next Read

	current int           // index in sources
	stream  io.ReadCloser // of the current source, or nil
	next    int64         // offset of the stream

	buffer *[BlockSize]byte
	runs   runs
	block  []byte // checked bytes, in buffer or in that of runs
	start  int64  // offset of block
}

// NewReader returns a Reader, which the caller must close.
func NewReader(file *storepb.MediaFile, sources ...Source) *Reader {
	return &Reader{file: file, sources: sources, buffer: blocks.Get().(*[BlockSize]byte)}
}

func (r *Reader) size() int64 { return int64(r.file.GetSize()) }

// Seek implements io.Seeker.
func (r *Reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.offset
	case io.SeekEnd:
		offset += r.size()
	}
	if offset < 0 {
		return 0, errors.New("files: seek before the start")
	}
	r.offset = offset
	return offset, nil
}

// Next returns the following bytes, up to the end of their run and at most limit. They
// are valid until the next call.
func (r *Reader) Next(limit int64) ([]byte, error) {
	if r.offset >= r.size() {
		return nil, io.EOF
	}
	if r.offset < r.start || r.offset >= r.start+int64(len(r.block)) {
		if err := r.load(r.offset/BlockSize, limit/BlockSize); err != nil {
			return nil, err
		}
	}
	part := r.block[r.offset-r.start:]
	part = part[:min(int64(len(part)), limit)]
	r.offset += int64(len(part))
	return part, nil
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	part, err := r.Next(int64(len(p)))
	return copy(p, part), err
}

// load tries each source once, beginning with the one that worked last. A copy with one
// bad block may still be the only one with the next.
func (r *Reader) load(index, wanted int64) error {
	r.block = nil
	errs, lost := []error{ErrNoCopy}, true
	for range r.sources {
		source := r.sources[r.current]
		err := r.loadFrom(source, index, wanted)
		if err == nil {
			return nil
		}
		errs, lost = append(errs, err), lost && (errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist))
		r.closeStream()
		if source.Failed != nil {
			source.Failed(err)
		}
		r.current = (r.current + 1) % len(r.sources)
	}
	if lost {
		errs = append(errs, ErrLost)
	}
	return errors.Join(errs...)
}

// loadFrom loads the block at index, and those after it that are wanted and intact.
func (r *Reader) loadFrom(source Source, index, wanted int64) error {
	start := index * BlockSize
	if r.stream == nil || r.next != start {
		r.closeStream()
		stream, err := source.Open(start)
		if err != nil {
			return err
		}
		r.stream = stream
	}
	if !source.Local {
		wanted = 1
	}
	run := r.runs.next(wanted)
	if run == nil {
		run = r.buffer[:]
	}
	run = run[:min(int64(len(run)), r.size()-start)]
	n, err := io.ReadFull(r.stream, run)
	good := r.intact(run[:n], index)
	switch {
	case good > 0: // the next load meets any fault again
		r.block, r.start, r.next, r.runs.loaded = run[:good], start, start+int64(n), time.Now()
		return nil
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w: it ends in block %d", ErrDamaged, index+int64(n/BlockSize))
	case err != nil:
		return err
	}
	return fmt.Errorf("%w: block %d has a wrong checksum", ErrDamaged, index)
}

// intact returns how many leading bytes are whole blocks that match the checksums from index on.
func (r *Reader) intact(run []byte, index int64) (n int) {
	for sums := r.file.GetChecksums(); n < len(run) && int64(len(sums)) >= 4*(index+1); index++ {
		end := n + int(min(BlockSize, r.size()-index*BlockSize))
		if end > len(run) || crc32.Checksum(run[n:end], castagnoli) != binary.BigEndian.Uint32(sums[4*index:]) {
			break
		}
		n = end
	}
	return n
}

func (r *Reader) closeStream() {
	if r.stream != nil {
		_ = r.stream.Close() // it was only read
		r.stream = nil
	}
}

// Close releases the Reader.
func (r *Reader) Close() error {
	r.closeStream()
	r.runs.release()
	if r.buffer != nil {
		blocks.Put(r.buffer)
		r.buffer, r.block, r.sources = nil, nil, nil
	}
	return nil
}
