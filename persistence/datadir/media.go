package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rookery-im/rookery/internal/mounts"
)

// mediaMarker is an empty file in a media/ that is on a disk of its own, and mediaDiskName records
// that the node has written it. A plain folder gets none: its marker would stay behind in the mount
// point when the operator copies the files to a disk, and mounts that over them.
const mediaMarker, mediaDiskName = ".rookery-media", "media-disk"

// CheckMedia fails if the disk of media/ is not mounted. It marks a disk that it sees for the first time.
func (d *Dir) CheckMedia() error {
	if !d.MediaHasDisk() {
		return d.markMedia()
	}
	_, err := os.Stat(filepath.Join(d.Media(), mediaMarker))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s has lost its file %s, so its disk is probably not mounted", d.Media(), mediaMarker)
	}
	return err
}

// MediaHasDisk reports whether CheckMedia has ever found media/ on a disk of its own.
func (d *Dir) MediaHasDisk() bool {
	_, err := os.Stat(d.part(mediaDiskName))
	return err == nil
}

func (d *Dir) markMedia() error {
	if err := mounts.Check(d.Media()); err != nil {
		return err
	}
	if !mounts.Elsewhere(d.Media()) {
		return nil
	}
	if _, err := os.Stat(d.Media()); err != nil {
		return fmt.Errorf("%s is a symbolic link to a disk that is probably not mounted (%s)", d.Media(), err.Error()) // not ErrNotExist, which means a lost file
	}
	d.markingMedia.Lock()
	defer d.markingMedia.Unlock()
	if replace(d.Media(), mediaMarker, nil) == nil { // a disk that is full must not stop deletions; the next call tries again
		_ = replace(d.path, mediaDiskName, nil)
	}
	return nil
}
