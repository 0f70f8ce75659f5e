package raftlog

import (
	"os"
	"path/filepath"
	"syscall"
)

// readOnlyDisk discards what Open writes. That only makes the log's end durable and clears what
// follows it, so reads of entries do not depend on it.
type readOnlyDisk struct{ *osDisk }

func (d readOnlyDisk) Open(name string) (File, error) {
	f, err := os.Open(filepath.Join(d.path, name))
	if err != nil {
		return nil, err
	}
	return readOnlyFile{osFile{f}}, nil
}

func (readOnlyDisk) Create(string, int64) (File, error) { return nil, syscall.EROFS }
func (readOnlyDisk) Rename(string, string) error        { return syscall.EROFS }
func (readOnlyDisk) Remove(string) error                { return nil }
func (readOnlyDisk) Sync() error                        { return nil }

type readOnlyFile struct{ osFile }

func (readOnlyFile) WriteAt(p []byte, _ int64) (int, error) { return len(p), nil }
func (readOnlyFile) Sync() error                            { return nil }
