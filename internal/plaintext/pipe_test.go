//go:build unix

package plaintext

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A key may come through a pipe, whose writer may never start.
func TestPipeWithoutWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readWithin(path, 10, time.Millisecond); err == nil || !strings.Contains(err.Error(), "returned no data") {
		t.Error(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil { // ends the reader
		t.Error(err)
	}
}
