package main

import (
	"path/filepath"
	"testing"
)

// A pod has no writable /tmp, and must still be able to recover.
func TestTemporaryFolder(t *testing.T) {
	tmp, old, fresh := t.TempDir(), t.TempDir(), t.TempDir()
	missing := filepath.Join(tmp, "missing")
	for _, c := range []struct{ usual, data, want string }{
		{tmp, filepath.Join(fresh, "node"), tmp},
		{missing, filepath.Join(fresh, "node"), fresh},
		{missing, "", old},
	} {
		if got := temporaryFolder(c.usual, c.data, []string{filepath.Join(old, "node")}); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
