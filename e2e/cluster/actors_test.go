//go:build linux

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// runningCtl is a `rookery ctl` in the background.
type runningCtl struct {
	*exec.Cmd
	t      *testing.T
	output string // a file
}

func startCtl(s *harness.Server, t *testing.T, args ...string) runningCtl {
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()

	cmd := exec.CommandContext(t.Context(), harness.Binary(), append([]string{"ctl", "--admin", s.AdminAddress()}, args...)...)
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

// prints waits for output that matches each pattern. A space in a pattern also matches several spaces.
func (c runningCtl) prints(patterns ...string) {
	c.t.Helper()
	for _, pattern := range patterns {
		harness.Eventually(c.t, "ctl prints "+pattern, func() error {
			if text := c.printed(); !regexp.MustCompile(strings.ReplaceAll(pattern, " ", " +")).MatchString(text) {
				return fmt.Errorf("it has printed:\n%s", text)
			}
			return nil
		})
	}
}

// An operator traces users' messages, finds the busy users, and learns which node is missing. The operator uses a
// gateway that has none of these users' actors or sessions.
func TestClusterOperatorLooksAtActors(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "6", "--loops", "2")
	gateway := c.Add("--roles", "gateway")
	tokens := c.People(1, "alice", "bob", "carol")
	alice := c.Nodes[0].GroupDevice(t, tokens["alice/1"])
	bob := c.Nodes[1].GroupDevice(t, tokens["bob/1"]).ByWebSocket()
	carol := c.Nodes[2].GroupDevice(t, tokens["carol/1"])
	group, _ := alice.Create("bob", "carol")
	const content = "c2VjcmV0"
	message := func(id, to string) string {
		return fmt.Sprintf(`{"id":%q,"to":%s,"payload":%q}`, id, harness.ConversationText(to), content)
	}

	gateway.CtlFails("no such user", "trace", "nobody")
	gateway.CtlFails("no such user", "actor", "show", "g_nothing")
	gateway.CtlFails("at most 1h", "trace", "bob", "--for", "2h")
	trace := startCtl(gateway, t, "trace", "bob", "--for", "10m")
	trace.prints("Tracing")

	// Bob receives by WebSocket.
	direct, inGroup := harness.NewID(), harness.NewID()
	alice.Do("POST /v1/messages", message(direct, "bob"), nil)
	alice.Do("POST /v1/messages", message(direct, "bob"), nil)
	alice.Do("POST /v1/messages", message(inGroup, group), nil)
	trace.prints("(?s)accepted "+direct+".*written "+direct, "duplicate "+direct, "written "+inGroup+" alice -> "+group)
	ackAll(t, bob)
	trace.prints("acked "+direct+".*device=bob/1", "acked "+inGroup)

	// Carol gets his message by REST.
	own := harness.NewID()
	bob.Write(`{"send":%s}`, message(own, group))
	harness.Eventually(t, "carol acks bob's message", func() error {
		if ackAll(t, carol); !regexp.MustCompile("acked +" + own + ".*carol/1").MatchString(trace.printed()) {
			return fmt.Errorf("the trace has:\n%s", trace.printed())
		}
		return nil
	})
	trace.prints("accepted "+own, "written "+own+".*carol/1")

	// One message is blocked, and others are refused by an actor or by gateways.
	private, blocked, lost, invalid, byREST := harness.NewID(), harness.NewID(), harness.NewID(), harness.NewID(), harness.NewID()
	alice.Do("POST /v1/messages", message(private, "carol"), nil)
	bob.Do("PUT /v1/users/bob/blocks/carol", "", nil)
	carol.Do("POST /v1/messages", message(blocked, "bob"), nil)
	bob.Refused("not_found", "POST /v1/messages", message(byREST, "nobody"))
	socket := c.Nodes[1].Listener(tokens["bob/1"])
	socket.Write(`{"send":` + message(lost, "nobody") + `}`)
	socket.Write(`{"send":` + message(invalid, "a secret") + `}`)
	trace.prints("discarded "+blocked+".*blocked", "refused "+byREST, "refused "+lost+".*not_found", "refused "+invalid+".*invalid_argument")
	trace.prints("connected device=bob/1", "closed device=bob/1 code=4102 reason=\\w")
	if regexp.MustCompile("secret|" + content + "|" + private).MatchString(trace.printed()) {
		t.Errorf("the trace shows content, or the message of others:\n%s", trace.printed())
	}

	top := startCtl(gateway, t, "actor", "top", "--for", "2s")
	for top.printed() == "" {
		alice.Do("POST /v1/messages", message(harness.NewID(), "carol"), nil)
		alice.Refused("not_found", "POST /v1/messages", message(harness.NewID(), "nobody"))
		c.Nodes[0].Ctl("status") // keeps the sends below the rate limit
	}
	top.prints(`carol user \d \d [1-9]\d* \S+ ms [1-9]\d* 0`, `nobody user.* ms 0 [1-9]`, `SENDS\nalice [1-9]`)
	startCtl(gateway, t, "actor", "show", "bob").prints(`led by node \d`, `websocket on node \d`)
	startCtl(gateway, t, "actor", "show", "b:"+group, "--json").prints(`"kind": "group"`, `"kind": "branch"`)

	c.Nodes[2].Kill()
	trace.prints(`Node \d does not answer`)
	startCtl(gateway, t, "actor", "top", "--for", "100ms").prints(`Node \d did not answer`)
	if err := trace.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	trace.prints("0 lines were dropped")
	harness.Eventually(t, "the audit log has the trace", func() error {
		log, _ := gateway.Operator([]string{"audit", "--user", "bob"})
		if !regexp.MustCompile(`done +POST /v1/users/\{id\}/trace for=10m0s id=bob`).MatchString(log) {
			return fmt.Errorf("it has:\n%s", log)
		}
		return nil
	})
}

// ackAll reads and acks a device's mailbox by REST.
func ackAll(t *testing.T, d *harness.GroupDevice) {
	t.Helper()
	var page struct{ Next string }
	if d.Do("GET /v1/messages", "", &page); page.Next != "0" {
		d.Do("POST /v1/messages/ack", `{"seq":"`+page.Next+`"}`, nil)
	}
}
