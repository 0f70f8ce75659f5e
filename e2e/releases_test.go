//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// release is a version in .ci/releases.txt.
type release string

// firstRelease has no feature levels, refresh tokens or groups.
const firstRelease release = "0.1"

// releases returns all of them, oldest first.
func releases(t *testing.T) (all []release) {
	t.Helper()
	text, err := os.ReadFile("../.ci/releases.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			all = append(all, release(words[0]))
		}
	}
	return all
}

func lastRelease(t *testing.T) release {
	t.Helper()
	all := releases(t)
	return all[len(all)-1]
}

// source returns the folder with the release's source and binary, which all test runs share.
func (r release) source(t *testing.T) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "../.ci/released", string(r))
	cmd.Stderr = t.Output()
	folder, err := cmd.Output()
	if err != nil {
		t.Fatalf("build release %s: %v", r, err)
	}
	return strings.TrimSpace(string(folder))
}

// server returns the release's binary.
func (r release) server(t *testing.T) string {
	t.Helper()
	return filepath.Join(r.source(t), "bin", "rookery")
}

// program returns a command in testdata, built against the release's SDK.
func (r release) program(t *testing.T, name string) string {
	t.Helper()
	return buildProgram(t, r.source(t), name, name+"-"+string(r))
}

// currentProgram returns a command in testdata, built against this tree's SDK.
func currentProgram(t *testing.T, name string) string {
	t.Helper()
	return buildProgram(t, "..", name, name)
}

var (
	// programsDir holds what buildProgram has built, until TestMain removes it.
	programsDir = filepath.Join(os.TempDir(), fmt.Sprint("rookery-e2e-", os.Getpid()))
	building    sync.Mutex
)

// buildProgram builds testdata/name with the packages of a module, once for all tests.
func buildProgram(t *testing.T, module, name, output string) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	program := filepath.Join(programsDir, output)
	if _, err := os.Stat(program); err == nil {
		return program
	}

	source, err := filepath.Abs(filepath.Join("testdata", name, "main.go"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "build", "-C", module, "-trimpath", "-buildvcs=false", "-o", program, source)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as `make build`, whose cache it shares
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", output, err, out)
	}
	return program
}

// running returns a server.begin that starts program in place of bin/rookery.
func running(program string) func(*exec.Cmd) error {
	return func(cmd *exec.Cmd) error {
		cmd.Path = program
		return cmd.Start()
	}
}
