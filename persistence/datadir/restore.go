package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

// stagingName is the folder in which Build makes a data directory.
const stagingName = "unfinished-restore"

// Contains reports whether a path, which need not exist, is an existing dir or below it. It follows links.
func Contains(dir, path string) bool {
	target, err := os.Stat(dir)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	for ; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			path = resolved
		}
		if info, err := os.Stat(path); err == nil && os.SameFile(info, target) {
			return true
		}
	}
	return false
}

// checkNoRestore fails if Build has begun at path and not finished.
func checkNoRestore(path string) error {
	if _, err := os.Lstat(filepath.Join(path, stagingName)); err == nil {
		return fmt.Errorf("%s holds a restore that is running or was interrupted; if it is not running, empty the directory and restore again", path)
	}
	return nil
}

// checkEmpty fails if there is anything at path but an empty directory.
func checkEmpty(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := checkNoRestore(path); err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() != "lost+found" {
			return fmt.Errorf("%s is not empty (it has %s), and is never overwritten; use a new directory", path, e.Name())
		}
	}
	return nil
}

// Build makes an empty directory that of a new cluster's first node, with the data that fill
// writes. The identity appears last, so no node starts on what a crash leaves.
func Build(path string, fill func(*Dir) error) error {
	if err := errors.Join(checkEmpty(path), checkDisk(path)); err != nil {
		return err
	}
	if err := makeAll(path); err != nil {
		return err
	}
	// Open refuses a log without an identity. Only one process can create it.
	claim, staging := filepath.Join(path, logName), filepath.Join(path, stagingName)
	if err := os.Mkdir(claim, private); err != nil {
		return err
	}
	d, err := Open(staging)
	if err == nil {
		err = errors.Join(d.Prepare(uuid.NewString(), Creates), d.RecordLevel(feature.Newest), d.Established())
		if err == nil {
			err = d.SetLastTime(time.Now()) // so that the first start notices a wrong clock too; fill may replace it
		}
		if err == nil {
			err = fill(d)
		}
		err = errors.Join(err, d.Close())
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(staging), os.Remove(claim))
	}
	if err := makeAll(d.Media()); err != nil {
		return err
	}
	for _, name := range []string{storeName, logName, filepath.Base(d.Media()), clockName, identityName} {
		if name == logName {
			err = os.Remove(claim) // the store has taken its place
		}
		if err := errors.Join(err, os.Rename(d.part(name), filepath.Join(path, name)), syncDir(path)); err != nil {
			return err
		}
	}
	return os.RemoveAll(staging)
}
