//go:build unix

package bench

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node that is killed during the setup leaves a short error without its greeting, and no earlier result that could pass for this run's.
func TestFailedSetup(t *testing.T) {
	dir := t.TempDir()
	node, result, page := filepath.Join(dir, "node"), filepath.Join(dir, "new.json"), filepath.Join(dir, "new.html")
	for path, text := range map[string]string{node: "#!/bin/sh\necho Welcome; echo ready; kill -9 $$", result: `{"scenario":"peak","valid":true}`, page: "earlier"} {
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	var said strings.Builder
	p := Program{Binary: node, Out: io.Discard, Err: &said}
	err := Run(t.Context(), p, []string{"peak", "--self", "--dir", dir, "--allow-tmpfs", "--json", result, "--html", page})
	if err == nil || !strings.HasPrefix(err.Error(), "bench peak: node 1 (process ") || !strings.HasSuffix(err.Error(), ") ended with signal: killed") || strings.Contains(said.String(), "Welcome") {
		t.Errorf("got %v, after %q", err, &said)
	}
	if err := compare(p, []string{result, result, "--require", "lostConnections==0"}); !errors.Is(err, ErrInvalid) {
		t.Errorf("compare: got %v", err)
	}
	if text, err := os.ReadFile(page); !strings.Contains(string(text), "ended early") {
		t.Errorf("the page is %.100q: %v", text, err)
	}
}
