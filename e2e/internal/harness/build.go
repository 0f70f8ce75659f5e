//go:build linux

package harness

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// programsDir is the directory for the programs that this process builds. Main removes the directory after the tests.
var programsDir = filepath.Join(os.TempDir(), fmt.Sprint("rookery-e2e-", os.Getpid()))

// root is the nearest folder with a go.mod, from the test's own folder upward.
var root = sync.OnceValue(func() string {
	dir, _ := os.Getwd()
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	panic("the end-to-end tests must run inside the repository")
})

// Path returns the absolute path of a file, given its path from the root of the repository.
func Path(name string) string { return filepath.Join(root(), name) }

// Binary returns the path of the server under test: ROOKERY_BIN, or else the binary that Main has built.
func Binary() string {
	return cmp.Or(os.Getenv("ROOKERY_BIN"), filepath.Join(programsDir, "rookery"))
}

// buildBinary brings bin/rookery up to date. The tests run a copy, which no later build replaces.
func buildBinary() error {
	if os.Getenv("ROOKERY_BIN") != "" {
		return nil
	}
	_, err := runLocked("sh", "-c", `make -s build && install -D bin/rookery "$0"`, Binary())
	return err
}

// Make brings a target of the Makefile up to date, and returns the last line that it prints.
func Make(t *testing.T, target string) string {
	t.Helper()
	out, err := runLocked("make", "-s", "--no-print-directory", target)
	if err != nil {
		t.Fatal(err)
	}
	return out[strings.LastIndexByte(out, '\n')+1:]
}

// NodeProject installs the npm modules of a folder, web or e2e/agents, and returns the folder's absolute path.
func NodeProject(t *testing.T, folder string) string {
	t.Helper()
	Make(t, folder+"/node_modules")
	return Path(folder)
}

// runLocked runs a command in the root of the repository, and returns its output. It holds a lock on the Makefile, so that only
// one of the concurrent test packages builds a target. The other packages then find the target up to date.
func runLocked(command ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("flock", append([]string{"--close", "Makefile"}, command...)...)
	cmd.Dir, cmd.Stderr = root(), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", strings.Join(command, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
