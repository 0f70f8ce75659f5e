//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// ctlOutput runs `rookery ctl`, which must succeed, and returns what a script would capture.
func (s *server) ctlOutput(args ...string) string {
	s.t.Helper()
	var faults strings.Builder
	cmd := exec.Command(binary(s.t), append([]string{"ctl", "--admin", s.adminAddress()}, args...)...)
	cmd.Stderr = &faults
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("ctl %v: %v: %s", args, err, &faults)
	}
	return strings.TrimSpace(string(out))
}

// One shared secret is all that nodes need to trust each other, and a node with another stays out.
// The status names a setting on which the members disagree.
func TestClusterSecret(t *testing.T) {
	secret := func(text string) string {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(text), 0o444); err != nil {
			t.Fatal(err)
		}
		return "--cluster-secret-file=" + file
	}
	text := newID()
	c := &cluster{t: t}
	first := c.add(secret(text), "--shards=2")
	outsider := newServer(t, secret(newID()), "--join", c.seeds[0])
	outsider.start()
	c.add(secret("\ufeff" + text + "\r\n"))
	if status := first.ctlOutput("status"); strings.Contains(status, "settings differ") {
		t.Errorf("with equal settings:\n%s", status)
	}
	c.add(secret(text), "--registration=invite")
	c.awaitReplicated()
	outsider.awaitLogged("no join address answers")
	if st, text, err := first.status(); err != nil || len(st.Members) != 3 {
		t.Errorf("%v: %s", err, text)
	}
	if status := first.ctlOutput("status"); !regexp.MustCompile(`NODES\nregistration +open +1 2\nregistration +invite +3\n\n`).MatchString(status) {
		t.Errorf("with one different setting:\n%s", status)
	}
}
