//go:build e2e

package e2e

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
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
	first := c.add(secret(text), "--shards=2", "--registration=open")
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

func (s *server) tlsFile(name string) string {
	return filepath.Join(s.args[slices.Index(s.args, "--data")+1], "tls", name)
}

// expireCertificate gives a stopped node the certificate that it would have after months.
func (s *server) expireCertificate(issuer *server) {
	s.t.Helper()
	load := func(s *server, name string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(s.tlsFile(name+".pem"), s.tlsFile(name+"-key.pem"))
		if err != nil {
			s.t.Fatal(err)
		}
		return pair
	}
	ca, own := load(issuer, "ca"), load(s, "node").Leaf
	own.NotAfter = time.Now().Add(-time.Minute)
	der, err := x509.CreateCertificate(rand.Reader, own, ca.Leaf, own.PublicKey, ca.PrivateKey)
	if err == nil {
		err = os.WriteFile(s.tlsFile("node.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// Machines form a cluster with one flag each, and restart with none. They come back even if all
// certificates expired while they were down, the first node is gone, and the gateway was dropped.
func TestClusterJoinsByToken(t *testing.T) {
	w, c := newNetwork(t, 4), &cluster{t: t}
	add := func(once string, always ...string) *server {
		s := newServer(t, append(always, "--shards=2", "--remove-gateways-after=1s")...)
		c.nodes = append(c.nodes, s)
		w.live(s, len(c.nodes))
		s.extra = []string{once}
		s.restart()
		s.extra = nil
		return s
	}
	first := add("--init-cluster=" + w.address(1))
	people := c.people(1, "alice", "bob")
	token := first.ctlOutput("join-token")
	second, third := add("--join-token="+token), add("--join-token="+token)
	c.awaitReplicated()
	gateway := add("--join-token="+third.ctlOutput("join-token", "--ttl=1d"), "--roles=gateway")
	if status := first.ctlOutput("status"); !strings.Contains(status, w.address(4)+":7946  "+w.address(4)+":7947") {
		t.Errorf("the gateway does not have the first node's ports:\n%s", status)
	}
	if _, err := os.Stat(gateway.tlsFile("ca-key.pem")); err == nil {
		t.Error("the gateway has the CA's key")
	}
	if n := strings.Count(first.logged()+second.logged(), token); n != 1 { // the harness logs the command line
		t.Errorf("the token is in the logs %d times", n)
	}
	members := func(want int) {
		eventually(t, fmt.Sprint(want, " members"), func() error {
			if st, text, err := second.status(); err != nil || len(st.Members) != want {
				return fmt.Errorf("%s: %w", text, err)
			}
			return nil
		})
	}
	gateway.stop()
	members(3)
	for _, s := range c.nodes[:3] {
		s.kill()
	}
	third.extra = []string{"--join-token=" + token} // it may stay in a service file
	for _, s := range c.nodes[1:] {
		s.expireCertificate(third)
		s.start()
	}
	members(4)
	for _, s := range c.nodes[1:] {
		s.awaitLogged("renewed this node's certificate")
		s.waitReady()
	}
	(&everywhere{users: []string{"bob"}, tokens: map[string]string{"writer/1": people["alice/1"]}, took: map[string][]time.Duration{}}).
		recover(t, "the renewal", time.Now(), gateway)
}
