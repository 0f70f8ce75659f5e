//go:build linux

package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// Terminals is a tmux server of the test's own, whose panes are terminals of
// 80 by 24 unless resized.
type Terminals struct {
	t      *testing.T
	socket string
	env    []string
}

// StartTmux starts a tmux server. The server exits when the test ends, and its panes then get SIGHUP.
func StartTmux(t *testing.T) *Terminals {
	t.Helper()
	if _, err := exec.LookPath("tmux"); err != nil {
		t.Fatal("tmux is missing: the terminal chat is tested through it")
	}
	dir, err := os.MkdirTemp("", "rookery-tmux") // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	conf := filepath.Join(dir, "conf")
	settings := "set -g exit-empty off\nset -g status off\nset -g default-terminal screen-256color\nset -g focus-events off\nset -s escape-time 10\n"
	if err := os.WriteFile(conf, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	x := &Terminals{t: t, socket: filepath.Join(dir, "s")}
	for _, e := range os.Environ() {
		// Neither a tmux around the tests nor the developer's own settings matter.
		if name, _, _ := strings.Cut(e, "="); name != "TMUX" && name != "TMUX_PANE" && name != "NO_COLOR" && name != "LANG" && !strings.HasPrefix(name, "LC_") && !strings.HasPrefix(name, "ROOKERY_") {
			x.env = append(x.env, e)
		}
	}
	x.env = append(x.env, "LC_ALL=C.UTF-8", "TZ=UTC")
	cmd := exec.Command("tmux", "-D", "-u", "-S", x.socket, "-f", conf)
	cmd.Env, cmd.SysProcAttr = x.env, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if out, err := x.try("kill-server"); err != nil {
			t.Errorf("tmux kill-server: %v: %s", err, out)
		}
		_ = cmd.Wait() // it was killed, so the error is expected
		os.RemoveAll(dir)
	})
	Eventually(t, "tmux answers", func() error {
		_, err := x.try("show-options", "-g")
		return err
	})
	return x
}

func (x *Terminals) try(args ...string) (string, error) {
	cmd := exec.Command("tmux", append([]string{"-u", "-S", x.socket}, args...)...)
	cmd.Env = x.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (x *Terminals) tmux(args ...string) string {
	x.t.Helper()
	out, err := x.try(args...)
	if err != nil {
		x.t.Fatalf("tmux %q: %v: %s", args, err, out)
	}
	return out
}

// Pane is one terminal.
type Pane struct {
	*Terminals
	Name string
}

// Open runs a shell command in a new terminal; env are settings such as A=b.
func (x *Terminals) Open(name, command string, env ...string) *Pane {
	x.t.Helper()
	args := []string{"new-session", "-d", "-x", "80", "-y", "24", "-s", name}
	for _, e := range env {
		args = append(args, "-e", e)
	}
	x.tmux(append(args, command)...)
	p := &Pane{x, name}
	x.t.Cleanup(func() {
		if x.t.Failed() {
			x.t.Logf("the screen of %s at the end:\n%s", name, p.Screen())
		}
	})
	return p
}

// Again runs another command in the same terminal, after the previous one has ended.
func (p *Pane) Again(command string, env ...string) {
	p.t.Helper()
	args := []string{"respawn-pane", "-k", "-t", p.Name}
	for _, e := range env {
		args = append(args, "-e", e)
	}
	p.tmux(append(args, command)...)
}

// Typed types text literally.
func (p *Pane) Typed(text string) {
	p.t.Helper()
	p.tmux("send-keys", "-t", p.Name, "-l", text)
}

// Key presses keys, given by their tmux names.
func (p *Pane) Key(names ...string) {
	p.t.Helper()
	p.tmux(append([]string{"send-keys", "-t", p.Name}, names...)...)
}

// Paste pastes text, with bracketed paste if the program has enabled it.
func (p *Pane) Paste(text string) {
	p.t.Helper()
	p.tmux("set-buffer", "-b", "clip", text)
	p.tmux("paste-buffer", "-p", "-b", "clip", "-t", p.Name)
}

// Resize changes the size of the terminal.
func (p *Pane) Resize(width, height int) {
	p.t.Helper()
	p.tmux("resize-window", "-t", p.Name, "-x", fmt.Sprint(width), "-y", fmt.Sprint(height))
}

// Screen returns the pane's rows as lines, without trailing blanks.
func (p *Pane) Screen() string {
	rows := strings.Split(p.tmux("capture-pane", "-p", "-t", p.Name), "\n")
	for i := range rows {
		rows[i] = strings.TrimRight(rows[i], " ")
	}
	return strings.TrimRight(strings.Join(rows, "\n"), "\n") + "\n"
}

// Shows waits until the screen matches all of the regular expressions.
func (p *Pane) Shows(patterns ...string) {
	p.t.Helper()
	var compiled []*regexp.Regexp
	for _, s := range patterns {
		compiled = append(compiled, regexp.MustCompile("(?m)"+s))
	}
	Eventually(p.t, fmt.Sprintf("%s shows %q", p.Name, patterns), func() error {
		now := p.Screen()
		for _, r := range compiled {
			if !r.MatchString(now) {
				return fmt.Errorf("no %q in\n%s", r, now)
			}
		}
		return nil
	})
}

// Hides waits until the screen no longer matches the pattern.
func (p *Pane) Hides(pattern string) {
	p.t.Helper()
	r := regexp.MustCompile("(?m)" + pattern)
	Eventually(p.t, fmt.Sprintf("%s no longer shows %q", p.Name, pattern), func() error {
		if now := p.Screen(); r.MatchString(now) {
			return fmt.Errorf("%q in\n%s", r, now)
		}
		return nil
	})
}

// Is expands a tmux format, such as #{pane_pid}.
func (p *Pane) Is(format string) string {
	p.t.Helper()
	return strings.TrimSpace(p.tmux("display-message", "-p", "-t", p.Name, format))
}

// Enters types a line and presses Enter.
func (p *Pane) Enters(line string) {
	p.t.Helper()
	p.Typed(line)
	p.Key("Enter")
}

// Answers waits until a question is the last text on the screen, and answers it.
func (p *Pane) Answers(question, answer string) {
	p.t.Helper()
	p.Shows(question + `[^\n]*: *\n*\z`)
	p.Typed(answer)
	p.Key("Enter")
}
