// Package atomicfile replaces a file so that a crash leaves either its old
// content or its new content. It works on Unix and Windows.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// Write replaces the file at path with data, or creates it. The file gets mode
// 0600, and is durable when Write returns.
//
// Windows cannot replace an open file, so the caller must close it first.
func Write(path string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	if err = errors.Join(fill(f, data), f.Close()); err == nil {
		err = rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // the first error is the one to report
	}
	return err
}

// RemoveCopies removes the temporary files that a crash during Write has left beside path, as far as it can.
func RemoveCopies(path string) {
	dir := filepath.Dir(path)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if random, ok := strings.CutPrefix(e.Name(), "."+filepath.Base(path)+"."); ok && strings.Trim(random, "0123456789") == "" {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

func fill(f *os.File, data []byte) error {
	if _, err := f.Write(data); err != nil {
		return err
	}
	return f.Sync()
}
