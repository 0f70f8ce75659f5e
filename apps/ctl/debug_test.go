package ctl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The debug command must not overwrite an existing archive, which may be the only evidence of a hang.
func TestDebugOverwritesNoFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "debug.zip")
	if err := os.WriteFile(path, []byte("earlier"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := newFake(t, members(1)).call(t, "debug", "--to", path)
	if kept, _ := os.ReadFile(path); err == nil || !strings.Contains(err.Error(), "never overwritten") || string(kept) != "earlier" {
		t.Errorf("the file holds %q after %v", kept, err)
	}
}
