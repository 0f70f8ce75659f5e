package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// clockName is a file with a time of day, as text.
const clockName = "clock"

// LastTime returns the time that SetLastTime last stored, or the zero time.
func (d *Dir) LastTime() (time.Time, error) {
	path := filepath.Join(d.path, clockName)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("datadir: %w", err)
	}
	seen, err := time.Parse(time.RFC3339, strings.TrimSpace(string(data)))
	if err != nil {
		return time.Time{}, fmt.Errorf("%w: %s does not hold a valid time", ErrDamaged, path)
	}
	return seen, nil
}

// SetLastTime stores a time of day, to the second, for the next start. It waits for
// the disk. Any goroutine may call it, one at a time, until Close.
func (d *Dir) SetLastTime(t time.Time) error {
	return replace(d.path, clockName, []byte(t.UTC().Format(time.RFC3339)+"\n"))
}
