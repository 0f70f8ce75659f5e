//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// runningCtl is a `rookery ctl` in the background.
type runningCtl struct {
	*exec.Cmd
	t      *testing.T
	output string // a file
}

func (s *server) startCtl(t *testing.T, args ...string) runningCtl {
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()

	cmd := exec.CommandContext(t.Context(), binary(t), append([]string{"ctl", "--admin", s.adminAddress()}, args...)...)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return runningCtl{cmd, t, out.Name()}
}

func (c runningCtl) printed() string {
	text, _ := os.ReadFile(c.output)
	return string(text)
}

// prints waits for output that matches each pattern, in which a space stands for several.
func (c runningCtl) prints(patterns ...string) {
	c.t.Helper()
	for _, pattern := range patterns {
		eventually(c.t, "ctl prints "+pattern, func() error {
			if text := c.printed(); !regexp.MustCompile(strings.ReplaceAll(pattern, " ", " +")).MatchString(text) {
				return fmt.Errorf("it has printed:\n%s", text)
			}
			return nil
		})
	}
}

// Through a gateway that has neither their actors nor their sessions, an operator follows users'
// messages, finds who is busy, and learns which node is missing.
func TestClusterOperatorLooksAtActors(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "6", "--loops", "2")
	gateway := c.add("--roles", "gateway")
	tokens := c.people(1, "alice", "bob", "carol")
	alice := c.nodes[0].groupDevice(t, tokens["alice/1"])
	bob := c.nodes[1].groupDevice(t, tokens["bob/1"]).byWebSocket()
	carol := c.nodes[2].groupDevice(t, tokens["carol/1"])
	group, _ := alice.create("bob", "carol")
	const content = "c2VjcmV0"
	message := func(id, to string) string {
		return fmt.Sprintf(`{"id":%q,"to":%s,"payload":%q}`, id, conversationText(to), content)
	}

	gateway.ctlFails("no such user", "trace", "nobody")
	gateway.ctlFails("no such user", "actor", "show", "g_nothing")
	gateway.ctlFails("at most 1h", "trace", "bob", "--for", "2h")
	trace := gateway.startCtl(t, "trace", "bob", "--for", "10m")
	trace.prints("Tracing")

	// Bob receives by WebSocket.
	direct, inGroup := newID(), newID()
	alice.do("POST /v1/messages", message(direct, "bob"), nil)
	alice.do("POST /v1/messages", message(direct, "bob"), nil)
	alice.do("POST /v1/messages", message(inGroup, group), nil)
	trace.prints("(?s)accepted "+direct+".*written "+direct, "duplicate "+direct, "written "+inGroup+" alice -> "+group)
	ackAll(t, bob)
	trace.prints("acked "+direct+".*device=bob/1", "acked "+inGroup)

	// Carol gets his message by REST.
	own := newID()
	bob.write(`{"send":%s}`, message(own, group))
	eventually(t, "carol acks bob's message", func() error {
		if ackAll(t, carol); !regexp.MustCompile("acked +" + own + ".*carol/1").MatchString(trace.printed()) {
			return fmt.Errorf("the trace has:\n%s", trace.printed())
		}
		return nil
	})
	trace.prints("accepted "+own, "written "+own+".*carol/1")

	// A block, and refusals by an actor and by gateways.
	private, blocked, lost, invalid, byREST := newID(), newID(), newID(), newID(), newID()
	alice.do("POST /v1/messages", message(private, "carol"), nil)
	bob.do("PUT /v1/users/bob/blocks/carol", "", nil)
	carol.do("POST /v1/messages", message(blocked, "bob"), nil)
	bob.refused("not_found", "POST /v1/messages", message(byREST, "nobody"))
	socket := c.nodes[1].listener(tokens["bob/1"])
	socket.write(`{"send":` + message(lost, "nobody") + `}`)
	socket.write(`{"send":` + message(invalid, "a secret") + `}`)
	trace.prints("discarded "+blocked+".*blocked", "refused "+byREST, "refused "+lost+".*not_found", "refused "+invalid+".*invalid_argument")
	trace.prints("connected device=bob/1", "closed device=bob/1 code=4102 reason=\\w")
	if regexp.MustCompile("secret|" + content + "|" + private).MatchString(trace.printed()) {
		t.Errorf("the trace shows content, or the message of others:\n%s", trace.printed())
	}

	top := gateway.startCtl(t, "actor", "top", "--for", "2s")
	for top.printed() == "" {
		alice.do("POST /v1/messages", message(newID(), "carol"), nil)
		alice.refused("not_found", "POST /v1/messages", message(newID(), "nobody"))
		c.nodes[0].ctl("status") // keeps the sends below the rate limit
	}
	top.prints(`carol user \d \d [1-9]\d* \S+ ms [1-9]\d* 0`, `nobody user.* ms 0 [1-9]`, `SENDS\nalice [1-9]`)
	gateway.startCtl(t, "actor", "show", "bob").prints(`led by node \d`, `websocket on node \d`)
	gateway.startCtl(t, "actor", "show", "b:"+group, "--json").prints(`"kind": "group"`, `"kind": "branch"`)

	c.nodes[2].kill()
	trace.prints(`Node \d does not answer`)
	gateway.startCtl(t, "actor", "top", "--for", "100ms").prints(`Node \d did not answer`)
	if err := trace.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	trace.prints("0 lines were dropped")
	eventually(t, "the audit log has the trace", func() error {
		log, _ := gateway.operator([]string{"audit", "--user", "bob"})
		if !regexp.MustCompile(`done +POST /v1/users/\{id\}/trace for=10m0s id=bob`).MatchString(log) {
			return fmt.Errorf("it has:\n%s", log)
		}
		return nil
	})
}

// ackAll reads and acks a device's mailbox by REST.
func ackAll(t *testing.T, d *groupDevice) {
	t.Helper()
	var page struct{ Next string }
	if d.do("GET /v1/messages", "", &page); page.Next != "0" {
		d.do("POST /v1/messages/ack", `{"seq":"`+page.Next+`"}`, nil)
	}
}
