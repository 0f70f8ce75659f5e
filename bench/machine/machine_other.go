//go:build !linux

package machine

import (
	"errors"
	"os"
	"runtime"
)

var errLinux = errors.New("machine: Linux's /proc is required")

// Describe reads what the machine is.
func Describe() Machine {
	return Machine{OS: runtime.GOOS, Arch: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version()}
}

// ReadProcess needs /proc.
func ReadProcess(int) (Process, error) { return Process{}, errLinux }

// StartTime needs Linux.
func StartTime(int) (float64, error) { return 0, errLinux }

// ReadSystem needs /proc.
func ReadSystem() (System, error) { return System{}, errLinux }

// KernelMemory needs /proc.
func KernelMemory() int64 { return 0 }

// ReadFileSystem needs /proc.
func ReadFileSystem(string) (FileSystem, error) { return FileSystem{}, errLinux }

// FreeBytes needs Linux.
func FreeBytes(string) (int64, error) { return 0, errLinux }

// DiskWritten is 0 on this system.
func DiskWritten(string) int64 { return 0 }

// DropCache needs Linux.
func DropCache(string) error { return errLinux }

// DataSync makes the data of a file durable, and of its metadata only what reading needs.
func DataSync(f *os.File) error { return f.Sync() }

func flush() {}
