//go:build linux

package oldreleases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The first release stored no refresh token. After an upgrade, the chat asks for the password, and
// keeps its history.
func TestChatAsksForPasswordAgain(t *testing.T) {
	t.Parallel()
	s := harness.NewServer(t, "--token-life", "2s", "--shards", "4")
	s.Begin = harness.Running(harness.FirstRelease.Server(t))
	s.Restart()
	state := filepath.Join(t.TempDir(), "a")
	first := exec.CommandContext(t.Context(), harness.FirstRelease.Server(t), "chat", "--server", s.Address, "--state", state, "--user", "alice", "--register")
	first.Env, first.Stdin = append(os.Environ(), "ROOKERY_PASSWORD=correct horse"), strings.NewReader("@alice a note to myself\n")
	if out, err := first.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s.Stop()
	s.Begin = harness.Running(harness.Binary())
	s.Restart()

	harness.Eventually(t, "the token runs out", func() error {
		if _, errs, code := harness.ChatLines(t, s, state, "alice", "", "", "--wait", "0s"); code == 0 || !strings.Contains(errs, "login has expired") {
			return fmt.Errorf("exit %d: %s", code, errs)
		}
		return nil
	})
	a := harness.StartTmux(t).Open("a", harness.ChatCommand(t, s, state))
	a.Shows(`login has expired`)
	a.Answers(`Password of alice`, "correct horse")
	a.Shows(`online$`, `you +a note to myself$`)
}
