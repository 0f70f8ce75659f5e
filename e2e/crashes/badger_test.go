//go:build linux

package crashes

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// withOtherBadger returns a copy of the server whose build information names another version of Badger.
func withOtherBadger(t *testing.T) (program string) {
	t.Helper()
	code, err := os.ReadFile(harness.Binary())
	if err != nil {
		t.Fatal(err)
	}
	program = filepath.Join(t.TempDir(), "rookery")
	code = regexp.MustCompile(`(dgraph-io/badger/v4\t)v4`).ReplaceAll(code, []byte("${1}v9"))
	if err := os.WriteFile(program, code, 0o700); err != nil {
		t.Fatal(err)
	}
	return program
}

// With another Badger a disk error could lose data. So such a program opens no store, changes no file, and
// says what mends it. What needs no store still works.
func TestOtherBadgerIsRefused(t *testing.T) {
	other, data, saved := withOtherBadger(t), filepath.Join(t.TempDir(), "data"), t.TempDir()
	run := func(args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, other, args...).CombinedOutput()
		return string(out), err
	}
	s := harness.NewServerIn(t, data, "--shards=1")
	s.Restart()
	for _, args := range [][]string{
		{"ctl", "--admin", s.AdminAddress(), "backup", "--to", saved},
		{"restore", "--from", saved, "--check"},
	} {
		if out, err := run(args...); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	s.Kill()

	before, empty := describeTree(t, data+"/"), t.TempDir()
	for _, args := range [][]string{
		s.Args,
		{"serve", "--data", empty, "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"},
		{"restore", "--from", saved, "--data", empty},
		{"recover", "--from", data, "--data", empty, "--yes"},
	} {
		out, err := run(args...)
		if err == nil || !strings.Contains(out, "Badger v9.") || !strings.Contains(out, "go get github.com/dgraph-io/badger/v4@v4.") {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	if after := describeTree(t, data+"/"); after != before {
		t.Errorf("the data directory has changed from\n%s\nto\n%s", before, after)
	}
	if left, err := os.ReadDir(empty); err != nil || len(left) > 0 {
		t.Errorf("the new directory has %v: %v", left, err)
	}
}
