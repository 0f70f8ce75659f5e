//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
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
		source, err := os.ReadFile(filepath.Join("..", path))
		if err != nil || !strings.Contains(string(source), old) {
			t.Fatalf("%s lacks %q (%v)", path, old, err)
		}
		replace[path] = write(name, strings.ReplaceAll(string(source), old, patched))
	}

	const put, check = "ds.u.put(mailbox.Device, mailbox.U32(row.GetDevice()), row)", "err = cmp.Or(err, damagedIf(row.GetStart() >"
	patch("devices.go", put, `{ row := proto.CloneOf(row); if row.Name == "planted" { row.Start += 1 << 30 }; `+put+" }")
	patch("load.go", check, "row.Start %= 1 << 30; "+check)

	program, overlay := filepath.Join(dir, "rookery"), write("overlay.json", compact(map[string]any{"Replace": replace}))
	cmd := exec.CommandContext(t.Context(), "go", "build", "-C", "..", "-trimpath", "-buildvcs=false", "-overlay", overlay, "-o", program, "./cmd/rookery")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as `make build`, whose cache it shares
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the server: %v\n%s", err, out)
	}
	return program
}

// restartAllAs stops every node, and then starts them with another binary.
func (c *cluster) restartAllAs(program string) {
	c.t.Helper()
	for _, s := range c.nodes {
		s.kill()
	}
	for _, s := range c.nodes {
		s.begin = running(program)
		s.start()
	}
	for _, s := range c.nodes {
		s.waitReady()
	}
}

// One inconsistent row takes only Bob out of service. What was written to him meanwhile arrives once
// and in order when a fixed binary runs.
func TestQuarantinedUser(t *testing.T) {
	const password = "correct horse"
	tolerant, sdk := buildWithOffsetStart(t), currentProgram(t, "talker")
	c := &cluster{t: t, begin: running(tolerant)}
	for range 3 {
		c.add("--shards", "4", "--history", "forever")
	}
	c.awaitReplicated()
	s := c.nodes[0]
	dave := s.backend(t, c.people(1, "dave")["dave/1"])
	dave.rest.base = s.url("/v1")
	for _, user := range []string{"alice", "bob", "carol"} {
		register(t, s, user, password)
	}
	alice, bob, carol := newTalker(t, s, "alice", sdk), newTalker(t, c.nodes[1], "bob", sdk), newTalker(t, c.nodes[2], "carol", sdk)
	group := alice.do("create", "bob", "carol")
	alice.tells(group, "before", bob, carol)
	bob.do("say", "dave", "hello")
	dave.call(204, "PUT /contacts/bob", "")
	alice.stop() // so that she must look up all keys again
	bob.stop()

	s.backend(t, s.apiKey()).call(201, "POST /users/bob/devices", `{"deviceName":"planted"}`)
	c.restartAllAs(binary(t))
	alice.start()
	for _, text := range []string{"one", "two", "three"} {
		alice.do("queue", "bob", text)
	}
	eventually(t, "the check fails and names bob", func() error {
		out, err := exec.Command(binary(t), "ctl", "--admin", s.adminAddress(), "status", "--check").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "bob") {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})

	alice.tells("carol", "direct", carol)
	alice.tells(group, "during", carol)
	carol.tells("alice", "answer", alice)
	dave.call(200, "GET /statuses", "")
	for call, body := range map[string]string{"GET /conversations?details=true": "", "GET /contacts": "", "POST /contacts/lookup": `{"users":["bob"]}`} {
		if out := compact(dave.call(200, call, body)); !strings.Contains(out, "bob") {
			t.Errorf("%s lacks bob: %s", call, out)
		}
	}
	if unsent := alice.do("unsent"); unsent != "3" {
		t.Errorf("%s messages wait, want 3", unsent)
	}
	for i, node := range c.nodes {
		if !node.alive() {
			t.Fatalf("node %d has ended", i+1)
		}
	}

	c.restartAllAs(tolerant)
	alice.do("say", "bob", "four")
	bob.start()
	var got strings.Builder
	for readable := 0; readable < 5; {
		if text, ok := strings.CutPrefix(bob.await(bob.messages, "the backlog"), "got encrypted "); ok {
			got.WriteString(text + " ")
			readable++
		}
	}
	if direct := strings.Replace(got.String(), "during ", "", 1); direct != "one two three four " {
		t.Errorf("bob got %s", &got)
	}
	alice.tells("bob", "last", bob)
	s.ctlOutput("status", "--check", "--wait", "1m")
}

// An operator can delete a group or channel without an API key, and the audit log shows it.
func TestOperatorDeletesGroup(t *testing.T) {
	s := startServer(t, "--shards", "2")
	alice := s.backend(t, s.people(1, "alice")["alice/1"])
	alice.rest.base = s.url("/v1")
	for _, body := range []string{`{"type":"GROUP"}`, `{"type":"CHANNEL"}`} {
		group := fmt.Sprint(alice.call(201, "POST /groups", body, "Idempotency-Key: "+newID())["group"])
		s.ctlOutput("group", "delete", group)
		alice.call(404, "GET /groups/"+group, "")
		eventually(t, "the audit log names the group", func() error {
			if out := s.ctlOutput("audit"); !strings.Contains(out, group) {
				return fmt.Errorf("it has %s", out)
			}
			return nil
		})
	}
}
