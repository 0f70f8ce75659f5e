package datadir

import (
	"errors"
	"os"
	"path/filepath"
)

// runningName tells other processes how to ask the running node. No start reads it.
const runningName = "running"

// Announce stores such a text in a directory that this process has open, and locks the file.
// So the text counts only until withdraw or a crash.
func Announce(path string, text []byte) (withdraw func(), err error) {
	file, err := acquire(filepath.Join(path, runningName))
	if err != nil {
		return nil, err
	}
	withdraw = func() { _, _ = os.Remove(file.Name()), release(file) } // a crash leaves the file too

	if err = file.Truncate(0); err == nil {
		_, err = file.WriteAt(text, 0)
	}
	if err != nil {
		withdraw()
		return nil, err
	}
	return withdraw, nil
}

// Announcement returns the text of the node that runs in a directory. It keeps no node from starting, and creates nothing.
func Announcement(path string) (text []byte, isRunning bool) {
	file := filepath.Join(path, runningName)
	stale, err := acquireShared(file)
	if stale != nil {
		_ = release(stale) // nothing was written
	}
	if !errors.Is(err, ErrInUse) {
		return nil, false
	}
	text, err = os.ReadFile(file)
	return text, err == nil // the node may just have stopped
}

// Outside is what another process may read of a directory in use. A field is empty if its file cannot be read.
type Outside struct {
	View []byte
	// Stores are the directories of the stores.
	Stores []string
}

// ReadOutside keeps no node from starting, and creates nothing.
func ReadOutside(path string) (o Outside) {
	d := &Dir{path: path}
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
