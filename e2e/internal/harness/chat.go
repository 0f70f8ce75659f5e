//go:build linux

package harness

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var volatile = []struct {
	pattern *regexp.Regexp
	mask    string
}{
	{regexp.MustCompile(`127\.0\.0\.1:\d{5}`), "127.0.0.1:PPPPP"},
	{regexp.MustCompile(`\b\d\d:\d\d\b`), "hh:mm"},
	{regexp.MustCompile(`offline, (again in \w+|trying again)`), "offline, again"},
	// Whether a combining accent is drawn depends on how the row was repainted.
	{regexp.MustCompile("\u0301"), ""},
	// How long it is until the next attempt, and whether one is under way.
	{regexp.MustCompile(`(?m)^ (\w+) on 1[^ ]* .*(offline|connecting).*$`), " $1 ... offline or connecting"},
}

// Masked replaces the parts of a screen that differ between runs.
func Masked(screen string) string {
	for _, v := range volatile {
		screen = v.pattern.ReplaceAllString(screen, v.mask)
	}
	return screen
}

// ShellQuote quotes an argument for a shell.
func ShellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// ChatCommand returns a shell command that runs the chat, and then prints the exit code and the terminal modes that the chat left
// behind.
func ChatCommand(t *testing.T, s *Server, state string, more ...string) string {
	args := append([]string{Binary(), "chat", "--server", s.Address, "--state", state}, more...)
	for i := range args {
		args[i] = ShellQuote(args[i])
	}
	return strings.Join(args, " ") + `; code=$?; echo; echo "left with $code," $(stty -a | grep -o -e '-\?icanon' -e '-\?echo '); exec cat`
}

// FileHolds checks whether any file below dir contains the text.
func FileHolds(t *testing.T, dir, text string) error {
	t.Helper()
	found := ErrNotYet
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		if bytes.Contains(b, []byte(text)) {
			found = nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// ChatLines runs a chat in line mode on this input. It returns the output, with times masked, and the exit code.
func ChatLines(t *testing.T, s *Server, state, user, password, input string, more ...string) (string, string, int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Binary(), append([]string{"chat", "--server", s.Address, "--state", state, "--user", user}, more...)...)
	cmd.Env = append(os.Environ(), "ROOKERY_PASSWORD="+password, "LC_ALL=C.UTF-8", "TZ=UTC")
	cmd.Stdin = strings.NewReader(input)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return Masked(stdout.String()), Masked(stderr.String()), cmd.ProcessState.ExitCode()
}

// ScriptedChat is a test device that uses the terminal client, rookery chat. Each call to Run starts the client with the
// same state folder, and pipes the input to its stdin.
type ScriptedChat struct {
	t           *testing.T
	s           *Server
	User, State string
}

// NewScriptedChat returns a device with an empty state folder.
func NewScriptedChat(t *testing.T, s *Server, user string) ScriptedChat {
	return ScriptedChat{t, s, user, filepath.Join(t.TempDir(), "state")}
}

// Run starts the chat and pipes input to it. The chat must exit with the given code, and print each text in want exactly once.
func (c ScriptedChat) Run(input string, code int, want ...string) string {
	c.t.Helper()
	out, errs, got := ChatLines(c.t, c.s, c.State, c.User, "correct horse", input, "--register")
	if got != code || code == 0 && errs != "" {
		c.t.Fatalf("%s typed %q: exit %d, want %d\n%s%s", c.User, input, got, code, out, errs)
	}
	for _, text := range want {
		if strings.Count(out, text) != 1 {
			c.t.Fatalf("%s typed %q: want %q once in\n%s", c.User, input, text, out)
		}
	}
	return out
}

// Gets runs the chat until it has printed the text, and returns all that it printed.
func (c ScriptedChat) Gets(text string) (out string) {
	c.t.Helper()
	Eventually(c.t, c.User+" gets "+text, func() error {
		if out += c.Run("", 0); !strings.Contains(out, text) {
			return fmt.Errorf("so far\n%s", out)
		}
		return nil
	})
	return out
}
