package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/atomicfile"
	"github.com/rookery-im/rookery/internal/reread"
)

// Folder holds the files of one backup, or the folders of several. Every call has a time limit.
type Folder interface {
	// Put returns when the whole file is durable.
	Put(ctx context.Context, name string, data []byte) error
	// Get reads up to most bytes of a file, or fails with fs.ErrNotExist.
	Get(ctx context.Context, name string, most int64) ([]byte, error)
	Remove(ctx context.Context, name string) error
	// List returns up to most names. That of a folder ends with "/", and that of a link with "@".
	List(ctx context.Context, most int) ([]string, error)
	// Sub returns a folder in this one, which need not exist.
	Sub(name string) Folder
}

// objects is a Folder in S3.
type objects struct{ media.Objects }

func (o objects) Sub(name string) Folder {
	o.Folder = path.Join(o.Folder, name)
	return o
}

// Directory is a Folder on this machine, which only its owner can read.
type Directory string

// diskTimeout is how long a directory may take for one call, such as writing a part.
const diskTimeout = time.Minute

// onDisk gives up on a call that hangs, as on a lost network mount. Nothing can interrupt the
// call, so its goroutine lasts until the file system responds.
func onDisk[T any](ctx context.Context, d Directory, call func() (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, diskTimeout, fmt.Errorf("the file system of %s has not responded for %v", d, diskTimeout))
	defer cancel()
	return reread.Await(ctx, call)
}

func (d Directory) path(name string) string { return filepath.Join(string(d), name) }

// Put implements Folder.
func (d Directory) Put(ctx context.Context, name string, data []byte) error {
	_, err := onDisk(ctx, d, func() (any, error) {
		if err := os.MkdirAll(string(d), 0o700); err != nil {
			return nil, err
		}
		if parent, err := os.Open(d.path("..")); err == nil {
			_ = errors.Join(parent.Sync(), parent.Close()) // for a new directory; not every system can
		}
		return nil, atomicfile.Write(d.path(name), data)
	})
	return err
}

// Get implements Folder.
func (d Directory) Get(ctx context.Context, name string, most int64) ([]byte, error) {
	return onDisk(ctx, d, func() ([]byte, error) {
		f, err := os.Open(d.path(name))
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, most))
	})
}

// Remove implements Folder. It also removes an empty directory.
func (d Directory) Remove(ctx context.Context, name string) error {
	_, err := onDisk(ctx, d, func() (any, error) { return nil, os.Remove(d.path(name)) })
	return err
}

// List implements Folder.
func (d Directory) List(ctx context.Context, most int) (names []string, err error) {
	entries, err := onDisk(ctx, d, func() ([]fs.DirEntry, error) { return os.ReadDir(string(d)) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries[:min(most, len(entries))] {
		names = append(names, e.Name()+map[fs.FileMode]string{fs.ModeDir: "/", fs.ModeSymlink: "@"}[e.Type()])
	}
	return names, err
}

// Sub implements Folder.
func (d Directory) Sub(name string) Folder { return Directory(d.path(name)) }
