package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/dgraph-io/badger/v4/fb"
)

// A table is its blocks, its index, the index's length, the index's checksum, and the checksum's
// length. Each length takes lengthBytes.
const lengthBytes = 4

// checkWindow is how much of a table is in memory at once. It fits in the processor's cache.
const checkWindow = 256 << 10

// verifyTable verifies the checksums of a table's index and blocks. It reads the file instead
// of mapping it, because Badger truncates a table before removing it, which would cause a SIGBUS.
func verifyTable(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("store: verify: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("store: verify: %w", err)
	}
	err = (&tableCheck{path: path, file: f, size: int(info.Size())}).run()
	if errors.Is(err, ErrDamaged) {
		if data, readErr := io.ReadAll(f); readErr == nil && applyJournal(path, data) {
			return (&tableCheck{path: path, file: bytes.NewReader(data), size: len(data)}).run()
		}
	}
	return err
}

// tableCheck reads one table through a window.
type tableCheck struct {
	path string
	file io.ReaderAt
	size int

	window []byte
	start  int // of window
}

func (c *tableCheck) damaged(what string, at int) error {
	return fmt.Errorf("%w: table %s: %s at byte %d", ErrDamaged, c.path, what, at)
}

func (c *tableCheck) run() error {
	sum, start, err := c.endingAt(c.size)
	if err != nil {
		return err
	}
	encoded, start, err := c.endingAt(start)
	if err != nil {
		return err
	}
	if len(encoded) == 0 || !bytes.Equal(blockChecksum(encoded), sum) { // zeros would pass as an empty index
		return c.damaged("the index does not match its checksum", start)
	}
	index := fb.GetRootAsTableIndex(encoded, 0)
	var at fb.BlockOffset
	for i := range index.OffsetsLength() {
		index.Offsets(&at, i)
		data, err := c.read(int(at.Offset()), int(at.Len()))
		if err != nil {
			return err
		}
		end := trailerStart(data, len(data))
		if end <= 0 || !bytes.Equal(blockChecksum(data[:end]), data[end:len(data)-lengthBytes]) {
			return c.damaged("a block does not match its checksum", int(at.Offset()))
		}
	}
	return nil
}

// endingAt returns a copy of the bytes that, followed by their length, end at an offset.
func (c *tableCheck) endingAt(end int) (data []byte, start int, err error) {
	if data, err = c.read(end-lengthBytes, lengthBytes); err != nil {
		return nil, 0, err
	}
	length := int(binary.BigEndian.Uint32(data))
	start = end - lengthBytes - length
	data, err = c.read(start, length)
	return bytes.Clone(data), start, err
}

// read returns bytes that are valid until the next call.
func (c *tableCheck) read(from, n int) ([]byte, error) {
	if from < 0 || from+n > c.size {
		return nil, c.damaged("a part does not fit in the file", max(from+n, 0))
	}
	if from < c.start || from+n > c.start+len(c.window) {
		size := min(max(n, checkWindow), c.size-from)
		if size > cap(c.window) {
			c.window = make([]byte, size)
		}
		c.window, c.start = c.window[:size], from
		if got, err := c.file.ReadAt(c.window, int64(from)); got < size {
			return nil, fmt.Errorf("store: verify %s: %w", c.path, err)
		}
	}
	return c.window[from-c.start:][:n], nil
}
