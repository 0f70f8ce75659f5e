//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
)

// buildReleasedEcho builds testdata/echo against the SDK in source, a copy of releasedCommit.
func buildReleasedEcho(t *testing.T, source string) string {
	t.Helper()
	if err := os.CopyFS(filepath.Join(source, "cmd", "echo"), os.DirFS("testdata/echo")); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(source, "echo")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-buildvcs=false", "-o", program, "./cmd/echo")
	cmd.Dir, cmd.Env = source, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build echo: %v\n%s", err, out)
	}
	return program
}

// asker is a current SDK that talks to released clients.
type asker struct {
	*client.Client
	t   *testing.T
	ctx context.Context
}

func newAsker(t *testing.T, s *server, user string) asker {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	register(t, s, user, "correct horse")
	c, err := client.Open(ctx, client.Config{URL: s.url(""), User: user, Password: "correct horse"})
	a := asker{c, t, ctx}
	a.check(err)
	t.Cleanup(func() { a.check(c.Close()) })
	return a
}

func (a asker) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// ask sends a text, and waits for echo's one answer and for the receipt that its ack causes.
func (a asker) ask(to client.Conversation, text string) {
	a.t.Helper()
	sent, err := a.Send(a.ctx, client.Draft{To: to, Payload: []byte(text)})
	a.check(err)
	for answered, delivered := false, false; !answered || !delivered; {
		e, err := a.Next(a.ctx)
		if err != nil {
			a.t.Fatalf("%q: answered %v, delivered %v: %v", text, answered, delivered, err)
		}
		switch e := e.(type) {
		case *client.Message:
			if answered || e.Conversation != to || string(e.Payload) != "re: "+text {
				a.t.Fatalf("waiting for one answer to %q, got %q in %s", text, e.Payload, e.Conversation)
			}
			answered = true
		case *client.Receipt:
			delivered = delivered || e.Conversation == to && e.By == to.String() && e.DeliveredUpTo >= sent.Order
		}
	}
}

// startEcho returns once the program has its backlog. wait waits for its exit.
func startEcho(a asker, program string, args ...string) (wait func()) {
	a.t.Helper()
	cmd := exec.CommandContext(a.ctx, program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	a.check(err)
	a.check(cmd.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	a.check(err)
	return func() { a.check(cmd.Wait()) }
}

// The released SDK does not know the groupEvent frame. When its user is added to a
// group, it must go on receiving and acking direct and group messages, each once.
func TestReleasedSDKInGroup(t *testing.T) {
	released := buildReleased(t)
	echo := buildReleasedEcho(t, filepath.Dir(released))
	s := startServer(t)
	for _, encoding := range []string{"protobuf", "json"} {
		t.Run(encoding, func(t *testing.T) {
			bob := "bob-" + encoding
			register(t, s, bob, "battery staple")
			alice := newAsker(t, s, "alice-"+encoding)
			args := []string{s.url(""), bob, "battery staple", filepath.Join(t.TempDir(), "store"), encoding}
			wait := startEcho(alice, echo, args...)
			g, _, err := alice.CreateGroup(alice.ctx, client.GroupDraft{Name: "club", Members: []string{bob}})
			alice.check(err)
			group, direct := client.InGroup(g.ID), client.With(bob)
			alice.ask(group, "after created")
			alice.check(alice.SetRole(alice.ctx, g.ID, bob, client.RoleAdmin))
			alice.ask(direct, "after roleChanged")
			alice.ask(group, "bye")
			wait()

			// The next backlog holds nothing but events.
			alice.check(alice.RemoveMember(alice.ctx, g.ID, bob))
			alice.check(alice.AddMember(alice.ctx, g.ID, bob))
			name := "renamed"
			_, err = alice.UpdateGroup(alice.ctx, g.ID, client.GroupUpdate{Name: &name})
			alice.check(err)
			wait = startEcho(alice, echo, args...)
			alice.ask(group, "after a restart")
			alice.check(alice.DeleteGroup(alice.ctx, g.ID))
			alice.ask(direct, "bye")
			wait()
		})
	}

	t.Run("chat", func(t *testing.T) {
		state := t.TempDir()
		chat := func(program, input string) string {
			t.Helper()
			t.Setenv("ROOKERY_BIN", program)
			out, errs, code := chatLines(t, s, state, "carol", "battery staple", input, "--register")
			if code != 0 {
				t.Fatalf("exit %d: %s%s", code, out, errs)
			}
			return out
		}
		current := binary(t)
		chat(released, "")
		alice := newAsker(t, s, "alice")
		g, _, err := alice.CreateGroup(alice.ctx, client.GroupDraft{Name: "club", Members: []string{"carol"}})
		alice.check(err)
		_, err = alice.Send(alice.ctx, client.GroupText(g.ID, "hello"))
		alice.check(err)
		eventually(t, "the released chat prints the message", func() error {
			if out := chat(released, ""); !strings.Contains(out, "alice in "+g.ID+": hello\n") {
				return fmt.Errorf("it printed %q", out)
			}
			return nil
		})
		if out := chat(released, "@"+g.ID+" hi\n"); strings.Contains(out, "hello") || !strings.Contains(out, "hi [✓ sent]") {
			t.Errorf("the released chat printed %q", out)
		}
		// The current chat continues with the same files, and leaves them readable.
		if out := chat(current, "/groups\n/history #club\n/to #club\n/leave\n"); !strings.Contains(out, "alice in #club: hello\n") {
			t.Errorf("the current chat printed %q", out)
		}
		eventually(t, "the current chat has stored an event", func() error {
			chat(current, "")
			return fileHolds(t, state, "carol left")
		})
		if out := chat(released, "/history "+g.ID+"\n"); strings.Contains(out, "damaged") || !strings.Contains(out, "hello") {
			t.Errorf("after a downgrade, the released chat printed %q", out)
		}
	})
}
