//go:build linux

package clients

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// One chat sends a file, and another saves it without overwriting anything.
func TestChatFile(t *testing.T) {
	t.Parallel()
	s, dir := harness.StartServer(t), t.TempDir()
	run := func(user, input string, code int, want ...string) {
		t.Helper()
		out, errs, got := harness.ChatLines(t, s, filepath.Join(dir, user), user, "correct horse", input, "--register")
		for _, text := range want {
			if got != code || !strings.Contains(out, text) {
				t.Fatalf("%s typed %q: exit %d, want %d and %q in\n%s%s", user, input, got, code, text, out, errs)
			}
		}
	}
	data, path := bytes.Repeat([]byte("0123456789"), 30_000), filepath.Join(dir, "my notes.txt")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	run("bob", "", 0, "* online")
	run("alice", "/to bob\n/send "+harness.ShellQuote(path)+" read this\n/quit\n", 0,
		"* [--------------------]   0% sending my notes.txt\n", "> bob: [document my notes.txt, 293 KB] read this [✓ sent]\n")
	harness.Eventually(t, "bob gets the message", func() error {
		run("bob", "", 0)
		return harness.FileHolds(t, filepath.Join(dir, "bob"), "read this")
	})
	saved := filepath.Join(dir, "my notes (2).txt")
	run("bob", "/to alice\n/save "+dir+"\n/save #1 "+path+"\n/react 👍\n/reply thanks\n", 1,
		"* saved "+saved+"\n", "! saving my notes.txt failed: that file exists", "bob reacted 👍 to #1", "> alice: thanks (re #1 alice: [document")
	if got, err := os.ReadFile(saved); err != nil || !bytes.Equal(got, data) {
		t.Errorf("the saved file has %d bytes of %d: %v", len(got), len(data), err)
	}
}
