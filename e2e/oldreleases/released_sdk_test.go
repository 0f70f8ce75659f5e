//go:build linux

package oldreleases

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// asker talks to released clients by REST.
type asker struct {
	t     *testing.T
	s     *harness.Server
	token string
	more  string // further fields of each send
	after string // the seq up to which it has read its mailbox
}

func newAsker(t *testing.T, s *harness.Server, user string) *asker {
	t.Helper()
	harness.Register(t, s, user, "correct horse")
	return &asker{t, s, harness.LinkDevice(t, s, user, "correct horse"), "", "0"}
}

// call makes a call that must succeed.
func (a *asker) call(call, body string) map[string]any {
	a.t.Helper()
	status, answer := a.s.REST(call, a.token, body)
	if status >= 300 {
		a.t.Fatalf("%s: %d %v", call, status, answer)
	}
	return answer
}

func (a *asker) createGroup(member string) string {
	a.t.Helper()
	return fmt.Sprint(a.call("POST /v1/groups", fmt.Sprintf(`{"name":"club","members":[%q]}`, member))["group"])
}

// send returns the message's order. kind is "user" or "group".
func (a *asker) send(kind, peer, text string) any {
	a.t.Helper()
	payload := base64.StdEncoding.EncodeToString([]byte(text))
	return a.call("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{%q:%q},"payload":%q%s}`, harness.NewID(), kind, peer, payload, a.more))["order"]
}

// ask sends a text, and waits for echo's one answer and for the receipt that its ack causes.
func (a *asker) ask(kind, peer, text string) {
	a.t.Helper()
	order, want := a.send(kind, peer, text), base64.StdEncoding.EncodeToString([]byte("re: "+text))
	answered, delivered := false, false
	harness.Eventually(a.t, text+" is answered and acked", func() error {
		page := a.call("GET /v1/messages?wait=1s&after="+a.after, "")
		a.after = fmt.Sprint(page["next"])
		frames, _ := page["messages"].([]any)
		for _, frame := range frames {
			if d, ok := frame.(map[string]any)["deliver"].(map[string]any); ok {
				if answered || d["payload"] != want || d["conversation"].(map[string]any)[kind] != peer {
					a.t.Fatalf("waiting for one answer to %q, got %v", text, d)
				}
				answered = true
			}
			if r, ok := frame.(map[string]any)["receipt"].(map[string]any); ok && r["by"] == peer && r["deliveredUpTo"] == order {
				delivered = true
			}
		}
		if !answered || !delivered {
			return fmt.Errorf("answered %v, delivered %v", answered, delivered)
		}
		return nil
	})
}

// startEcho returns once the program has its backlog. wait waits for its exit.
func startEcho(t *testing.T, program string, args ...string) (wait func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.WaitTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		_, err = bufio.NewReader(out).ReadString('\n')
	}
	if err != nil {
		t.Fatalf("start echo: %v", err)
	}
	return func() {
		if err := cmd.Wait(); err != nil {
			t.Fatalf("echo: %v", err)
		}
	}
}

// The released SDK does not know the groupEvent frame. When its user is added to a
// group, it must go on receiving and acking direct and group messages, each once.
func TestReleasedSDKInGroup(t *testing.T) {
	released, echo := harness.FirstRelease.Server(t), harness.FirstRelease.Program(t, "echo")
	s := harness.StartServer(t)
	for _, encoding := range []string{"protobuf", "json"} {
		t.Run(encoding, func(t *testing.T) {
			bob := "bob-" + encoding
			harness.Register(t, s, bob, "battery staple")
			alice := newAsker(t, s, "alice-"+encoding)
			args := []string{s.URL(""), bob, "battery staple", filepath.Join(t.TempDir(), "store"), encoding}
			wait := startEcho(t, echo, args...)
			group := alice.createGroup(bob)
			path := "/v1/groups/" + group
			alice.ask("group", group, "after created")
			alice.call("PUT "+path+"/members/"+bob, `{"role":"ADMIN"}`)
			alice.ask("user", bob, "after roleChanged")
			alice.call("PATCH "+path, `{"data":{"a":1}}`)
			alice.call("POST /v1/typing", fmt.Sprintf(`{"conversation":{"user":%q},"id":%q,"draft":"a"}`, bob, harness.NewID()))
			alice.more = fmt.Sprintf(`,"kind":"CUSTOM","mentions":[%q]`, bob)
			alice.ask("group", group, `{"custom":{"type":"offer"}}`)
			alice.more = ""
			alice.ask("group", group, "bye")
			wait()

			// The next backlog holds nothing but events.
			alice.call("DELETE "+path+"/members/"+bob, "")
			alice.call("PUT "+path+"/members/"+bob, "{}")
			alice.call("PATCH "+path, `{"name":"renamed"}`)
			wait = startEcho(t, echo, args...)
			alice.ask("group", group, "after a restart")
			alice.call("DELETE "+path, "")
			channel := alice.call("POST /v1/groups", fmt.Sprintf(`{"type":"CHANNEL","members":[%q]}`, bob))["group"]
			alice.send("group", fmt.Sprint(channel), "a post, which echo does not get")
			alice.ask("user", bob, "after joining a channel")
			alice.ask("user", bob, "bye")
			wait()
		})
	}

	// The released SDK has never seen a message from device 0.
	t.Run("server API", func(t *testing.T) {
		b, shop := s.Backend(t, s.APIKey()), newAsker(t, s, "shop")
		for _, encoding := range []string{"protobuf", "json"} {
			dave := "dave-" + encoding
			b.Call(201, "PUT /users/"+dave, `{"password":"battery staple"}`)
			wait := startEcho(t, echo, s.URL(""), dave, "battery staple", filepath.Join(t.TempDir(), "store"), encoding)
			b.Send(200, "shop", dave, "bye")
			wait()
			s.GroupDevice(t, shop.token).Gets(" /v1/messages?conversation=user:"+dave, base64.StdEncoding.EncodeToString([]byte("re: bye")))
		}
	})

	t.Run("chat", func(t *testing.T) {
		state := t.TempDir()
		chat := func(program, input string) string {
			t.Helper()
			t.Setenv("ROOKERY_BIN", program)
			out, errs, code := harness.ChatLines(t, s, state, "carol", "battery staple", input, "--register")
			if code != 0 {
				t.Fatalf("exit %d: %s%s", code, out, errs)
			}
			return out
		}
		current := harness.Binary()
		chat(released, "")
		alice := newAsker(t, s, "alice")
		group := alice.createGroup("carol")
		alice.send("group", group, "hello")
		harness.Eventually(t, "the released chat prints the message", func() error {
			if out := chat(released, ""); !strings.Contains(out, "alice in "+group+": hello\n") {
				return fmt.Errorf("it printed %q", out)
			}
			return nil
		})
		if out := chat(released, "@"+group+" hi\n"); strings.Contains(out, "hello") || !strings.Contains(out, "hi [✓ sent]") {
			t.Errorf("the released chat printed %q", out)
		}
		// The current chat continues with the same files, and leaves them readable.
		if out := chat(current, "/groups\n/history #club\n/to #club\n/leave\n"); !strings.Contains(out, "alice in #club: hello\n") {
			t.Errorf("the current chat printed %q", out)
		}
		harness.Eventually(t, "the current chat has stored an event", func() error {
			chat(current, "")
			return harness.FileHolds(t, state, "carol left")
		})
		if out := chat(released, "/history "+group+"\n"); strings.Contains(out, "damaged") || !strings.Contains(out, "hello") {
			t.Errorf("after a downgrade, the released chat printed %q", out)
		}
	})
}
