//go:build linux

package clients

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The commands with which docs/protocol.md begins must work as they are printed, with the real curl
// and wscat, and show the frames that the page shows. Only the node's address is replaced.
func TestFirstMinuteOfTheProtocol(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t)
	page, err := os.ReadFile(harness.Path("docs/protocol.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## The first minute\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section = strings.ReplaceAll(section, "127.0.0.1:8080", s.Address)

	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) != 5 {
		t.Fatalf("the section has %d code blocks, want the logins and two commands with their output", len(blocks))
	}
	logins, send, aliceSees, receive, bobSees := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4]

	// The reader has one shell. Here each command has its own, so the tokens are passed on.
	tokens, err := readersShell(t, "{\n"+logins+"} >&2\ndeclare -p alice bob").Output()
	if err != nil {
		t.Fatalf("the logins (they need curl): %v", err)
	}
	expectPrinted(t, string(tokens)+send, aliceSees)
	expectPrinted(t, string(tokens)+receive, bobSees)
}

// readersShell returns a bash command that runs script and stops at the first failure. In the script, npx uses the wscat
// that is installed in e2e/agents, and downloads nothing.
func readersShell(t *testing.T, script string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.WaitTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Stderr = harness.NodeProject(t, "e2e/agents"), t.Output()
	cmd.Env = append(os.Environ(), "npm_config_offline=true", "npm_config_update_notifier=false", "no_proxy=*")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// expectPrinted runs wscat until it has printed each line of shown, in any order. Three dots stand for any text.
func expectPrinted(t *testing.T, script, shown string) {
	t.Helper()
	cmd := readersShell(t, script)
	keyboard, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	screen, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	missing := strings.Split(strings.TrimSpace(shown), "\n")
	for lines := bufio.NewScanner(screen); len(missing) > 0 && lines.Scan(); {
		t.Log(lines.Text())
		missing = slices.DeleteFunc(missing, func(line string) bool {
			pattern := strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
			return regexp.MustCompile("^" + pattern + "$").MatchString(lines.Text())
		})
	}

	keyboard.Close() // wscat exits at the end of its input
	if err := cmd.Wait(); err != nil || len(missing) > 0 {
		t.Fatalf("wscat ended with the error %v. It did not print:\n%s", err, strings.Join(missing, "\n"))
	}
}
