package reread

import (
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"os"
	"sync"
	"sync/atomic"
)

// maxFile is how much of a file is compared. No reader accepts more.
const maxFile = 4 << 20

var errPipe = errors.New("a pipe can be read only once")

// Files has the last good content of some files, such as a certificate and its key. Any goroutine may use it.
type Files[T any] struct {
	paths   []string
	read    func() (T, error)
	current atomic.Pointer[T]

	reloading sync.Mutex
	sum       uint64 // of the files from which current came
}

// Open calls read, which reads and parses the files at paths.
func Open[T any](read func() (T, error), paths ...string) (*Files[T], error) {
	f := &Files[T]{paths: paths, read: read}
	sum, _ := checksum(paths) // read has the better error, and can read a pipe
	if err := f.load(sum); err != nil {
		return nil, err
	}
	return f, nil
}

// Get returns the content. It never waits.
func (f *Files[T]) Get() T { return *f.current.Load() }

// Reload reads the files if they have changed, unless one is a pipe. After an error, as when only one of
// two files has been replaced so far, the old content stays.
func (f *Files[T]) Reload() (changed bool, err error) {
	f.reloading.Lock()
	defer f.reloading.Unlock()
	sum, err := checksum(f.paths)
	switch {
	case errors.Is(err, errPipe), err == nil && sum == f.sum:
		return false, nil
	case err == nil:
		err = f.load(sum)
	}
	return err == nil, err
}

// load takes a checksum from before the read, so that the next Reload notices a change during it.
func (f *Files[T]) load(sum uint64) error {
	content, err := f.read()
	if err == nil {
		f.current.Store(&content)
		f.sum = sum
	}
	return err
}

// checksum reads the files, because their times and sizes show no change of owner, and not every change of content.
func checksum(paths []string) (uint64, error) {
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			return 0, errPipe
		}
		f, err := os.Open(path)
		if err != nil {
			return 0, err
		}
		_, err = io.Copy(sum, io.LimitReader(f, maxFile))
		if err = errors.Join(err, f.Close()); err != nil {
			return 0, fmt.Errorf("read %s: %w", path, err)
		}
	}
	return sum.Sum64(), nil
}
