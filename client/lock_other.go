//go:build !unix && !windows

package client

import (
	"errors"
	"os"
)

// lockFile fails, because this system has no lock that ends with its process.
func lockFile(string, int, int64) (*os.File, error) {
	return nil, errors.New("the file store is not supported on this system; set Config.Store to your own Store")
}

func unlockFile(f *os.File, _ int64) error { return f.Close() }
