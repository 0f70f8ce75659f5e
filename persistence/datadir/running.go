package datadir

import (
	"errors"
	"os"
	"path/filepath"
)

// runningName describes the node while it runs, for a check in another process. No start reads it.
const runningName = "running"

// SetRunning stores that description, and locks it. So it counts only until Close or a crash.
func (d *Dir) SetRunning(description []byte) (err error) {
	if d.running, err = acquire(d.part(runningName)); err != nil {
		return err
	}
	if err := d.running.Truncate(0); err != nil {
		return err
	}
	_, err = d.running.WriteAt(description, 0)
	return err
}

func (d *Dir) clearRunning() {
	if d.running != nil {
		_, _ = os.Remove(d.part(runningName)), release(d.running) // a crash leaves it too
	}
}

func (d *Dir) readRunning() []byte {
	stale, err := acquireShared(d.part(runningName))
	if stale != nil {
		_ = release(stale) // nothing was written
	}
	if !errors.Is(err, ErrInUse) {
		return nil
	}
	description, _ := os.ReadFile(d.part(runningName)) // the node may just have stopped
	return description
}

// Outside is what another process may read of a directory in use. A field is empty if its file cannot be read.
type Outside struct {
	Running, View []byte
	// Stores are the directories of the stores.
	Stores []string
}

// ReadOutside keeps no node from starting, and creates nothing.
func ReadOutside(path string) (o Outside) {
	d := &Dir{path: path}
	o.Running = d.readRunning()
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
