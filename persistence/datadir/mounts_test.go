package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// A missing parent may be on a missing disk. A relative path, as of `make cluster`, is not.
func TestOpenCreatesOnlyTheLastDirectory(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "disk", "data")
	_, err := Open(path)
	if built := Build(path, nil); !errors.Is(err, ErrMissing) || !errors.Is(built, ErrMissing) {
		t.Errorf("Open: %v; Build: %v", err, built)
	}
	if left, _ := os.ReadDir(root); len(left) > 0 {
		t.Errorf("they have created %v", left)
	}

	t.Chdir(root)
	d, err := Open(filepath.Join("disk", "data"))
	done(t, err)
	done(t, d.Close())
}

// The names of the two files are a stored format.
func TestMediaNeedsItsMarkerOnceItHasADisk(t *testing.T) {
	d, err := Open(t.TempDir())
	done(t, err)
	defer d.Close()
	done(t, os.Mkdir(d.Media(), private))
	done(t, d.CheckMedia())
	if files, _ := os.ReadDir(d.Media()); len(files) > 0 || d.MediaHasDisk() {
		t.Error("a plain folder was marked")
	}

	disk := filepath.Join(t.TempDir(), "disk")
	done(t, errors.Join(os.Remove(d.Media()), os.Symlink(disk, d.Media())))
	if err := d.CheckMedia(); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("with a link to nothing: %v", err)
	}
	done(t, os.Mkdir(disk, private))
	done(t, d.CheckMedia())
	_, err = os.Stat(filepath.Join(d.Path(), "media-disk"))
	done(t, errors.Join(err, os.Remove(filepath.Join(disk, ".rookery-media"))))
	if d.CheckMedia() == nil {
		t.Error("the missing marker was not noticed")
	}

	// The operator has moved the files into the data directory.
	done(t, errors.Join(os.Remove(d.Media()), os.Mkdir(d.Media(), private), os.WriteFile(filepath.Join(d.Media(), ".rookery-media"), nil, 0o600)))
	done(t, d.CheckMedia())
}
