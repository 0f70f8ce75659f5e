package nettest

import (
	"os"
	"path/filepath"
	"testing"
)

// SocketPath returns a path for a Unix socket, in a new directory. Such a path has about 100 bytes at most,
// and t.TempDir would add the test's name to the long temporary directory of macOS.
func SocketPath(tb testing.TB, name string) string {
	tb.Helper()
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, name)
}
