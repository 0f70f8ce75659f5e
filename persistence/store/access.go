package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/dgraph-io/badger/v4"
)

// checkAccess opens each file for writing. Badger ends the process if it cannot open some of
// them.
func checkAccess(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		f, err := os.OpenFile(filepath.Join(dir, e.Name()), os.O_RDWR, 0)
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return fmt.Errorf("store: %w", err)
		}
	}
	return nil
}

// maxErrno is above the error numbers of every supported system.
const maxErrno = 160

// systemError is an error of Badger with the system's error that it names.
type systemError struct {
	error
	errno syscall.Errno
}

func (e systemError) Unwrap() error { return e.errno }

// classifyOpen tells the system's refusal from damage in an error of Badger's Open. Badger
// keeps only the text of the errors that it wraps.
func classifyOpen(dir string, err error) error {
	text := strings.ReplaceAll(err.Error(), dir, "")
	var found syscall.Errno
	for errno := syscall.Errno(1); errno < maxErrno; errno++ {
		// The longest wins: "too many open files" is a part of "too many open files in system".
		if strings.Contains(text, errno.Error()) && (found == 0 || len(errno.Error()) > len(found.Error())) {
			found = errno
		}
	}
	if found != 0 {
		return fmt.Errorf("store: open %s: %w", dir, systemError{err, found})
	}
	// Everything that Badger reads was verified before, except the key registry.
	return fmt.Errorf("%w: %s or another file is corrupt: %w", ErrDamaged, badger.KeyRegistryFileName, err)
}

// outOfDescriptors reports whether a file could not be opened for lack of a descriptor.
func outOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
