package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/rookery-im/rookery/internal/mounts"
)

// markerName is an empty file in the directory of a schedule. Without its disk, a mount point is
// an ordinary directory that takes every write, and only the missing marker tells.
const markerName = ".rookery-backups"

var errUnmounted = errors.New("the directory has lost its file " + markerName + ", so its disk is probably not mounted. " +
	"Mount it. If you have replaced or emptied the disk, create the directory with an empty file of that name")

// Disk guards the directory of a schedule. Any goroutine may use it.
type Disk struct {
	Dir Directory
	// Marked means that this node has seen the marker, perhaps in an earlier run. Remember stores that.
	Marked   bool
	Remember func() error
	// Room fails if a backup may not grow by so many bytes.
	Room func(bytes int) error
	// Present is called once, when the directory is first known to be on its disk.
	Present func()

	present, made sync.Once
	turn          chan struct{} // guards Marked, and keeps a file system that hangs from taking a thread for each check
}

// check fails if the directory is not the one that the node has used. At the first use it marks it.
// A nil Disk, as that of a bucket, passes.
func (d *Disk) check(ctx context.Context) error {
	if d == nil {
		return nil
	}
	d.made.Do(func() { d.turn = make(chan struct{}, 1) })
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	_, err := onDisk(ctx, d.Dir, func() (any, error) {
		select {
		case d.turn <- struct{}{}:
			defer func() { <-d.turn }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}

		_, err := os.Stat(d.Dir.path(markerName))
		switch missing := errors.Is(err, fs.ErrNotExist); {
		case missing && d.Marked:
			return nil, errUnmounted
		case missing:
			err = d.mark(ctx)
		}
		if err != nil {
			return nil, err
		}

		if d.present.Do(d.Present); d.Marked {
			return nil, nil
		}
		if err := d.Remember(); err != nil {
			return nil, fmt.Errorf("record the first use of the backup directory in the data directory: %w", err)
		}
		d.Marked = true
		return nil, nil
	})
	return err
}

// mark creates no directory, because a missing one may be on a missing disk.
func (d *Disk) mark(ctx context.Context) error {
	if err := mounts.Check(string(d.Dir)); err != nil {
		return err
	}
	if _, err := os.Stat(string(d.Dir)); errors.Is(err, fs.ErrNotExist) {
		return errors.New("the directory does not exist, so its disk may not be mounted. Mount it, or create the directory")
	}
	return d.Dir.Put(ctx, markerName, nil)
}

// forBackup guards the folder of one backup.
func (d *Disk) forBackup(folder Folder) Folder {
	if d == nil {
		return folder
	}
	return d.forList(WithRoom(folder, d.Room))
}

// forList guards the list of takedowns. That is small and cannot wait, so it may use the reserve.
func (d *Disk) forList(folder Folder) Folder {
	return guarded{folder, func(ctx context.Context, _ int) error { return d.check(ctx) }}
}

// WithRoom returns a folder that asks room before it writes a file.
func WithRoom(folder Folder, room func(bytes int) error) Folder {
	return guarded{folder, func(ctx context.Context, bytes int) error {
		_, err := onDisk(ctx, "the backup", func() (any, error) { return nil, room(bytes) })
		return err
	}}
}

// guarded is a Folder that writes only what allow allows.
type guarded struct {
	Folder
	allow func(ctx context.Context, bytes int) error
}

func (g guarded) Put(ctx context.Context, name string, data []byte) error {
	if err := g.allow(ctx, len(data)); err != nil {
		return err
	}
	return g.Folder.Put(ctx, name, data)
}
