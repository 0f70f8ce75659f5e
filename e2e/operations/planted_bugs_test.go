//go:build linux

package operations

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An operator meets a bug in two actors: the restore names them, one is deleted, and a step that
// never ends fails the liveness probe.
func TestQuarantineFromRestoreToDeletion(t *testing.T) {
	program, bugs, saved := filepath.Join(t.TempDir(), "rookery"), t.TempDir(), filepath.Join(t.TempDir(), "backup")
	run := func(name string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Env = append(os.Environ(), "PLANTED_BUGS="+bugs)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
		return string(out)
	}
	plant := func(id, where string) {
		if err := os.WriteFile(filepath.Join(bugs, id), []byte(where), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run("testdata/plant-bugs", program)

	old, restored := filepath.Join(t.TempDir(), "data"), t.TempDir()
	s := harness.NewServerIn(t, old, "--shards", "2")
	s.Restart()
	key := s.APIKey()
	s.Backend(t, key).AddUsers("alice", "bob", "carol")
	s.Ctl("backup", "--to", saved)
	s.Stop()

	plant("bob", "load")
	plant("carol", "load")
	for _, args := range [][]string{
		{"restore", "--from", saved, "--check"},
		{"restore", "--from", saved, "--data", restored, "--shards", "3"},
		{"recover", "--from", old},
		{"recover", "--from", old, "--data", t.TempDir(), "--yes"},
	} {
		if out := run(program, args...); !strings.Contains(out, `"bob": panic at user/planted.go`) || strings.Contains(out, "alice") {
			t.Errorf("%v says:\n%s", args, out)
		}
	}

	s = harness.NewServerIn(t, restored)
	s.Begin = func(cmd *exec.Cmd) error {
		cmd.Path, cmd.Env = program, append(os.Environ(), "PLANTED_BUGS="+bugs)
		return cmd.Start()
	}
	s.Restart()
	harness.Eventually(t, "the check fails and names bob", func() error {
		if out, err := s.Operator([]string{"status", "--check"}); err == nil || !strings.Contains(out, `the user "bob" is quarantined`) {
			return errors.New(out)
		}
		return nil
	})
	s.Ctl("user", "delete", "bob", "--yes")
	harness.Eventually(t, "the status says that the deletion was no cure", func() error {
		if out := s.CtlOutput("status"); !strings.Contains(out, "it fails even after its deletion") {
			return errors.New(out)
		}
		return nil
	})

	plant("bob", "")
	plant("carol", "")
	s.Ctl("status", "--check", "--wait", "2m")
	backend := s.Backend(t, key)
	backend.Call(404, "GET /users/bob", "")
	backend.Call(200, "GET /users/carol", "")

	plant("carol", "spin")
	_, _ = s.Operator([]string{"user", "show", "carol"}) // it times out
	harness.Eventually(t, "/healthz fails, and the log has the actor and the stack", func() error {
		response, err := s.Admin().Get("http://admin/healthz")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		_, line, _ := strings.Cut(s.Logged(), "is stuck processing an input")
		if response.StatusCode != http.StatusServiceUnavailable || !strings.Contains(line, "carol") || !strings.Contains(line, "user.planted") {
			return fmt.Errorf("%s, and the log has %q", response.Status, line)
		}
		return nil
	})
	s.CtlFails(`the actor "carol" is stuck`, "actor", "top", "--for", "1s")
}
