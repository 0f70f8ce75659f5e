package raftlog

import (
	"fmt"
	"os"
	"path/filepath"
)

// osDisk is a directory of the operating system, held by one process.
type osDisk struct {
	path string
	dir  *os.File
	pace *pace // paces Create; nil means full speed
}

func openDir(path string) (*osDisk, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("raftlog: make directory: %w", err)
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("raftlog: open directory: %w", err)
	}
	if err := lockFile(dir); err != nil {
		dir.Close()
		return nil, fmt.Errorf("raftlog: lock %s (is another node using it?): %w", path, err)
	}
	// The directory's own name must be durable, or the log in it is not.
	if err := syncParent(path); err != nil {
		dir.Close()
		return nil, err
	}
	return &osDisk{path: path, dir: dir}, nil
}

func syncParent(path string) error {
	abs, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("raftlog: resolve %s: %w", path, err)
	}
	parent, err := os.Open(filepath.Dir(abs))
	if err != nil {
		return fmt.Errorf("raftlog: open parent directory: %w", err)
	}
	defer parent.Close()
	if err := parent.Sync(); err != nil {
		return fmt.Errorf("raftlog: sync parent directory: %w", err)
	}
	return nil
}

// paced returns a disk that paces the creation of files. Simulated disks are not paced.
func paced(disk Disk, p *pace) Disk {
	if d, ok := disk.(*osDisk); ok {
		return &osDisk{path: d.path, dir: d.dir, pace: p}
	}
	return disk
}

func (d *osDisk) List() ([]string, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (d *osDisk) Create(name string, size int64) (File, error) {
	f, err := os.OpenFile(filepath.Join(d.path, name), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	// Reserving first detects a full disk before any block is written, and keeps the blocks
	// contiguous.
	if err = reserve(f, size); err == nil {
		err = fill(osFile{f}, size, d.pace)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return osFile{f}, nil
}

func (d *osDisk) Open(name string) (File, error) {
	f, err := os.OpenFile(filepath.Join(d.path, name), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (d *osDisk) Remove(name string) error { return os.Remove(filepath.Join(d.path, name)) }
func (d *osDisk) Rename(from, to string) error {
	return os.Rename(filepath.Join(d.path, from), filepath.Join(d.path, to))
}
func (d *osDisk) Sync() error  { return d.dir.Sync() }
func (d *osDisk) Close() error { return d.dir.Close() }

type osFile struct{ *os.File }

func (f osFile) Sync() error { return syncData(f.File) }

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
