//go:build linux

package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Release is a version in .ci/releases.txt.
type Release string

// FirstRelease has no feature levels, refresh tokens or groups.
const FirstRelease Release = "0.1"

// Releases returns all releases, oldest first.
func Releases(t *testing.T) (all []Release) {
	t.Helper()
	text, err := os.ReadFile(Path(".ci/releases.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			all = append(all, Release(words[0]))
		}
	}
	return all
}

// LastRelease returns the newest release.
func LastRelease(t *testing.T) Release {
	t.Helper()
	all := Releases(t)
	return all[len(all)-1]
}

// source returns the folder with the release's source and binary, which all test runs share.
func (r Release) source(t *testing.T) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Path(".ci/released"), string(r))
	cmd.Stderr = t.Output()
	folder, err := cmd.Output()
	if err != nil {
		t.Fatalf("build release %s: %v", r, err)
	}
	return strings.TrimSpace(string(folder))
}

// Server returns the release's binary.
func (r Release) Server(t *testing.T) string {
	t.Helper()
	return filepath.Join(r.source(t), "bin", "rookery")
}

// Program returns a command in testdata, built against the release's SDK.
func (r Release) Program(t *testing.T, name string) string {
	t.Helper()
	return buildProgram(t, r.source(t), name, name+"-"+string(r))
}

// CurrentProgram returns a command in testdata, built against this tree's SDK.
func CurrentProgram(t *testing.T, name string) string {
	t.Helper()
	return buildProgram(t, Path("."), name, name)
}

var building sync.Mutex

// buildProgram builds testdata/name with the packages of a module, once for all tests.
func buildProgram(t *testing.T, module, name, output string) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	program := filepath.Join(programsDir, output)
	if _, err := os.Stat(program); err == nil {
		return program
	}

	source := Path("e2e/internal/harness/testdata/" + name + "/main.go")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-C", module, "-trimpath", "-buildvcs=false", "-o", program, source)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as `make build`, whose cache it shares
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", output, err, out)
	}
	return program
}

// Running returns a function for the field Server.Begin. The function starts program in place of the current binary.
func Running(program string) func(*exec.Cmd) error {
	return func(cmd *exec.Cmd) error {
		cmd.Path = program
		return cmd.Start()
	}
}

// OutdatedSDK is a release whose SDK sends plaintext if it cannot fetch the recipient's keys, as if the recipient had
// none.
const OutdatedSDK Release = "0.2"

// OldestEncrypting is the oldest release whose SDK sends encrypted messages that the current server accepts.
const OldestEncrypting Release = "0.3"
