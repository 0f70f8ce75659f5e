package files

import (
	"errors"
	"os"
	"slices"
	"sync"

	"github.com/rookery-im/rookery/internal/reread"
)

var callBuffers = sync.Pool{New: func() any { return new([]byte) }}

// File is an open file of a Dir. Its calls go through buffers of their own, because a call that was given up
// would otherwise use the caller's buffer when that holds another user's bytes.
type File struct {
	mount *reread.Mount
	file  *os.File
}

func (d *Dir) openFile(open func() (*os.File, error)) (*File, error) {
	f, err := reread.Call(d.cfg.Mount, open) // the garbage collector closes a file that opens too late
	if err != nil {
		return nil, err
	}
	return &File{d.cfg.Mount, f}, nil
}

// Read implements io.Reader.
func (f *File) Read(p []byte) (int, error) { return f.read(p, f.file.Read) }

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, offset int64) (int, error) {
	return f.read(p, func(own []byte) (int, error) { return f.file.ReadAt(own, offset) })
}

func (f *File) read(p []byte, read func([]byte) (int, error)) (n int, err error) {
	err = withBuffer(len(p), func(own []byte) error {
		n, err = reread.Call(f.mount, func() (int, error) { return read(own) })
		copy(p, own[:n])
		return err
	})
	return n, err
}

// Append writes p to a file of this size. After an error the caller must give up the unsynced bytes.
func (f *File) Append(p []byte, size int64) error {
	return withBuffer(len(p), func(own []byte) error {
		copy(own, p)
		return f.mount.Do(func() error {
			if _, err := f.file.WriteAt(own, size); err != nil {
				return err
			}
			return writeBackInSteps(f.file, size, size+int64(len(own)))
		})
	})
}

// withBuffer calls use with a pooled buffer. The buffer does not return to the pool if the call may still be running.
func withBuffer(size int, use func([]byte) error) error {
	buffer := callBuffers.Get().(*[]byte)
	*buffer = slices.Grow(*buffer, size)
	err := use((*buffer)[:size])
	if !errors.Is(err, reread.ErrSilent) {
		callBuffers.Put(buffer)
	}
	return err
}

// Sync makes the file's bytes durable.
func (f *File) Sync() error { return f.mount.Do(f.file.Sync) }

// Close reports no error, because Sync has reported any that matters.
func (f *File) Close() error {
	cleanUp(f.mount, f.file.Close)
	return nil
}

// cleanUp makes a call that is safe to repeat. If the disk is silent, nobody waits for that call.
func cleanUp(mount *reread.Mount, call func() error) {
	if errors.Is(mount.Do(call), reread.ErrSilent) {
		go func() { _ = call() }()
	}
}
