//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly)

package datadir

import (
	"errors"
	"fmt"
	"os"
)

// acquire refuses: without a lock two nodes could write to one directory.
func acquire(path string) (*os.File, error) {
	return nil, fmt.Errorf("datadir: lock %s: %w", path, errors.ErrUnsupported)
}

func acquireShared(path string) (*os.File, error) { return acquire(path) }

func release(f *os.File) error { return f.Close() }

func writable(string) error { return nil }
