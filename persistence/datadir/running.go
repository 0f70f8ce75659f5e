package datadir

import (
	"os"
	"path/filepath"
)

// runningName describes the node while it runs, for a check in another process. No start reads it.
const runningName = "running"

// SetRunning stores that description. Close removes it.
func (d *Dir) SetRunning(description []byte) error { return replace(d.path, runningName, description) }

func (d *Dir) clearRunning() {
	if !d.readOnly {
		_ = os.Remove(d.part(runningName)) // a crash leaves it too
	}
}

// Outside is what another process may read of a directory in use. A field is empty if its file cannot be read.
type Outside struct {
	Running, View []byte
	// Stores are the directories of the stores.
	Stores []string
}

// ReadOutside takes no lock and creates nothing.
func ReadOutside(path string) (o Outside) {
	d := &Dir{path: path}
	o.Running, _ = d.read(runningName)
	o.View, _ = d.View()
	if id, err := readIdentity(path); err == nil {
		for loop := range max(1, id.ShardLoops) {
			o.Stores = append(o.Stores, filepath.Join(path, partOf(storeName, loop)))
		}
	}
	return o
}

// HasView reports whether the directory's node has saved a view, as it does once it runs as a member.
func HasView(path string) bool {
	_, err := os.Lstat(filepath.Join(path, viewName))
	return err == nil
}
