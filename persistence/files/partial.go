package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rookery-im/rookery/internal/reread"
)

const recordSuffix = ".json"

// Partial is a resumable upload on disk: its bytes so far, and a record that says how many of
// them count. One goroutine at a time may use it.
type Partial struct {
	dir  *Dir
	path string
}

func (d *Dir) uploads() string { return filepath.Join(d.cfg.Path, "uploads") }

// Partial returns the upload of this name, which need not exist yet.
func (d *Dir) Partial(name string) Partial { return Partial{d, filepath.Join(d.uploads(), name)} }

// Partials returns the record of each upload by name, and deletes bytes that have no record.
func (d *Dir) Partials() (map[string][]byte, error) { return reread.Call(d.cfg.Mount, d.partials) }

func (d *Dir) partials() (map[string][]byte, error) {
	entries, err := os.ReadDir(d.uploads())
	errs, records := []error{unlessMissing(err)}, map[string][]byte{}
	for _, entry := range entries {
		path := filepath.Join(d.uploads(), entry.Name())
		if name, ok := strings.CutSuffix(entry.Name(), recordSuffix); ok {
			records[name], err = os.ReadFile(path)
		} else if _, err = os.Stat(path + recordSuffix); errors.Is(err, os.ErrNotExist) {
			err = os.Remove(path)
		}
		errs = append(errs, err)
	}
	return records, errors.Join(errs...)
}

// Save durably replaces the record. It also makes the name of the upload's bytes durable.
func (p Partial) Save(record []byte) error {
	return p.dir.cfg.Mount.Do(func() error { return p.save(record) })
}

func (p Partial) save(record []byte) error {
	if err := p.dir.makeFolder(p.dir.uploads()); err != nil {
		return fmt.Errorf("files: %w", err)
	}
	f, err := os.CreateTemp(p.dir.uploads(), "")
	if err != nil {
		return fmt.Errorf("files: %w", err)
	}
	_, err = f.Write(record)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), p.path+recordSuffix)
	}
	if err != nil {
		return fmt.Errorf("files: %w", errors.Join(err, os.Remove(f.Name())))
	}
	return syncFolder(p.dir.uploads())
}

// Open opens the bytes of a saved upload, and cuts them to a size, at which writing continues.
func (p Partial) Open(size int64) (*File, error) {
	f, err := p.dir.openFile(func() (*os.File, error) { return os.OpenFile(p.path, os.O_RDWR|os.O_CREATE, 0o600) })
	if err != nil {
		return nil, fmt.Errorf("files: %w", err)
	}
	if err := f.mount.Do(func() error { return f.file.Truncate(size) }); err != nil {
		return nil, fmt.Errorf("files: %w", errors.Join(err, f.Close()))
	}
	return f, nil
}

// RemoveBytes deletes the bytes and keeps the record.
func (p Partial) RemoveBytes() error { return p.remove(p.path) }

func (p Partial) remove(path string) error {
	return p.dir.cfg.Mount.Do(func() error { return unlessMissing(os.Remove(path)) })
}

// Remove deletes the upload. A power cut may bring it back.
func (p Partial) Remove() error {
	if err := p.remove(p.path + recordSuffix); err != nil {
		return err
	}
	return p.RemoveBytes()
}
