//go:build linux

package harness

import (
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/faultfs"
)

// DiskFaults are the ways in which a disk may fail.
var DiskFaults = []struct {
	Name  string
	Begin func(*FaultDisk)
}{
	{"no-room", func(f *FaultDisk) { f.SetCapacity(f.Used() + 1<<20) }},
	{"log-sync", fails(faultfs.Sync, InLog, syscall.EIO)},
	{"log-write", fails(faultfs.Write, InLog, syscall.EIO)},
	{"log-write-no-room", fails(faultfs.Write, InLog, syscall.ENOSPC)},
	{"store-sync", fails(faultfs.Sync, inStore, syscall.EIO)},
}

// InLog reports whether a file name belongs to the Raft log.
func InLog(name string) bool   { return strings.HasSuffix(name, ".seg") || name == "LOG" }
func inStore(name string) bool { return !InLog(name) }

// fails makes an operation fail on some files.
func fails(op faultfs.Op, on func(name string) bool, errno syscall.Errno) func(*FaultDisk) {
	return func(f *FaultDisk) {
		f.SetFault(func(o faultfs.Op, name string) syscall.Errno {
			if o == op && on(name) {
				return errno
			}
			return 0
		})
	}
}

// Repair removes every fault from the disk.
func (f *FaultDisk) Repair() {
	f.SetFault(nil)
	f.SetCapacity(0)
}

// FileKind returns a pattern for the file's extension, such as "*.log". For a file without an extension, it returns the
// path within the data directory.
func FileKind(f faultfs.File) string {
	name := f.Path[len(f.Path)-1]
	if end := path.Ext(name); end != "" {
		return "*" + end
	}
	return strings.Join(f.Path[1:], "/") // without the data directory
}

// HasTable returns an error until the store has written a table.
func (f *FaultDisk) HasTable() error {
	if !slices.ContainsFunc(f.Files(), func(f faultfs.File) bool { return FileKind(f) == "*.sst" }) {
		return errors.New("none yet")
	}
	return nil
}

// FillDisk writes to a file until the disk is full.
func FillDisk(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for size := 1 << 20; size > 0; {
		switch _, err := f.Write(make([]byte, size)); {
		case errors.Is(err, syscall.ENOSPC):
			size /= 2
		case err != nil:
			t.Fatal(err)
		}
	}
}

// FaultDisk is a mounted faultfs with the server's data.
type FaultDisk struct {
	*faultfs.Disk
	t       *testing.T
	Dir     string
	Unmount func() error
}

// Remount mounts the disk at its folder, as after a power cut.
func (f *FaultDisk) Remount() {
	f.t.Helper()
	unmount, err := f.Mount(f.Dir)
	if err != nil {
		f.t.Fatalf("%v (this test needs root and /dev/fuse)", err)
	}
	f.Unmount = unmount
}

// Cut simulates a power cut. The server must have exited.
func (f *FaultDisk) Cut(keep faultfs.Keep) {
	f.t.Helper()
	f.PowerCut(keep)
	if err := f.Unmount(); err != nil {
		f.t.Fatal(err)
	}
	f.Remount()
}

// NewFaultDisk mounts a disk. Create the disk before any server that uses it, so that the test's cleanup stops the
// server before it unmounts the disk.
func NewFaultDisk(t *testing.T, seed uint64) *FaultDisk {
	t.Helper()
	f := &FaultDisk{Disk: faultfs.New(seed), t: t, Dir: t.TempDir()}
	f.Remount()
	t.Cleanup(func() {
		f.SetFault(nil)
		if err := f.Unmount(); err != nil {
			t.Error(err)
		}
	})
	return f
}
