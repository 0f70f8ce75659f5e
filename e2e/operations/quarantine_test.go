//go:build linux

package operations

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// buildWithOffsetStart builds a server that stores Bob's device with a start past his last seq, and
// corrects that when it loads the row. So it both plants the fault, and stands for the fixed binary.
func buildWithOffsetStart(t *testing.T) string {
	t.Helper()
	dir, replace := t.TempDir(), map[string]string{}
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	patch := func(name, old, patched string) {
		path := filepath.Join("actors", "user", name)
		source, err := os.ReadFile(harness.Path(path))
		if err != nil || !strings.Contains(string(source), old) {
			t.Fatalf("%s lacks %q (%v)", path, old, err)
		}
		replace[path] = write(name, strings.ReplaceAll(string(source), old, patched))
	}

	const put, check = "ds.u.put(mailbox.Device, mailbox.U32(row.GetDevice()), row)", "err = cmp.Or(err, damagedIf(row.GetStart() >"
	patch("devices.go", put, `{ row := proto.CloneOf(row); if row.Name == "planted" { row.Start += 1 << 30 }; `+put+" }")
	patch("load.go", check, "row.Start %= 1 << 30; "+check)

	program, overlay := filepath.Join(dir, "rookery"), write("overlay.json", harness.JSON(map[string]any{"Replace": replace}))
	cmd := exec.CommandContext(t.Context(), "go", "build", "-C", harness.Path("."), "-trimpath", "-buildvcs=false", "-overlay", overlay, "-o", program, "./cmd/rookery")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as `make build`, whose cache it shares
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the server: %v\n%s", err, out)
	}
	return program
}

// One inconsistent row takes only Bob out of service. What was written to him meanwhile arrives once
// and in order when a fixed binary runs.
func TestQuarantinedUser(t *testing.T) {
	const password = "correct horse"
	tolerant, sdk := buildWithOffsetStart(t), harness.CurrentProgram(t, "talker")
	c := &harness.Cluster{T: t, Begin: harness.Running(tolerant)}
	for range 3 {
		c.Add("--shards", "4", "--history", "forever")
	}
	c.AwaitReplicated()
	s := c.Nodes[0]
	dave := s.Backend(t, c.People(1, "dave")["dave/1"])
	dave.REST.Base = s.URL("/v1")
	for _, user := range []string{"alice", "bob", "carol"} {
		harness.Register(t, s, user, password)
	}
	alice, bob, carol := harness.NewTalker(t, s, "alice", sdk), harness.NewTalker(t, c.Nodes[1], "bob", sdk), harness.NewTalker(t, c.Nodes[2], "carol", sdk)
	group := alice.Do("create", "bob", "carol")
	alice.Tells(group, "before", bob, carol)
	bob.Do("say", "dave", "hello")
	dave.Call(204, "PUT /contacts/bob", "")
	alice.Stop() // so that she must look up all keys again
	bob.Stop()

	s.Backend(t, s.APIKey()).Call(201, "POST /users/bob/devices", `{"deviceName":"planted"}`)
	c.RestartAllAs(harness.Binary())
	alice.Start()
	for _, text := range []string{"one", "two", "three"} {
		alice.Do("queue", "bob", text)
	}
	harness.Eventually(t, "the check fails and names bob", func() error {
		out, err := exec.Command(harness.Binary(), "ctl", "--admin", s.AdminAddress(), "status", "--check").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "bob") {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})

	alice.Tells("carol", "direct", carol)
	alice.Tells(group, "during", carol)
	carol.Tells("alice", "answer", alice)
	dave.Call(200, "GET /statuses", "")
	for call, body := range map[string]string{"GET /conversations?details=true": "", "GET /contacts": "", "POST /contacts/lookup": `{"users":["bob"]}`} {
		if out := harness.JSON(dave.Call(200, call, body)); !strings.Contains(out, "bob") {
			t.Errorf("%s lacks bob: %s", call, out)
		}
	}
	if unsent := alice.Do("unsent"); unsent != "3" {
		t.Errorf("%s messages wait, want 3", unsent)
	}
	for i, node := range c.Nodes {
		if !node.Alive() {
			t.Fatalf("node %d has ended", i+1)
		}
	}

	c.RestartAllAs(tolerant)
	alice.Do("say", "bob", "four")
	bob.Start()
	var got strings.Builder
	for readable := 0; readable < 5; {
		if text, ok := strings.CutPrefix(bob.Await(bob.Messages, "the backlog"), "got encrypted "); ok {
			got.WriteString(text + " ")
			readable++
		}
	}
	if direct := strings.Replace(got.String(), "during ", "", 1); direct != "one two three four " {
		t.Errorf("bob got %s", &got)
	}
	alice.Tells("bob", "last", bob)
	s.CtlOutput("status", "--check", "--wait", "1m")
}

// An operator can delete a group or channel without an API key, and the audit log shows it.
func TestOperatorDeletesGroup(t *testing.T) {
	s := harness.StartServer(t, "--shards", "2")
	alice := s.Backend(t, s.People(1, "alice")["alice/1"])
	alice.REST.Base = s.URL("/v1")
	for _, body := range []string{`{"type":"GROUP"}`, `{"type":"CHANNEL"}`} {
		group := fmt.Sprint(alice.Call(201, "POST /groups", body, "Idempotency-Key: "+harness.NewID())["group"])
		s.CtlOutput("group", "delete", group, "--yes")
		alice.Call(404, "GET /groups/"+group, "")
		harness.Eventually(t, "the audit log names the group", func() error {
			if out := s.CtlOutput("audit"); !strings.Contains(out, group) {
				return fmt.Errorf("it has %s", out)
			}
			return nil
		})
	}
}
