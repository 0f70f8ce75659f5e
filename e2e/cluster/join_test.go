//go:build linux

package cluster

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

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
	text := harness.NewID()
	c := &harness.Cluster{T: t, DefaultRegistration: true}
	first := c.Add(secret(text), "--shards=2", "--registration=open")
	outsider := harness.NewServer(t, secret(harness.NewID()), "--join", c.Seeds[0])
	outsider.Start()
	c.Add(secret("\ufeff" + text + "\r\n"))
	if status := first.CtlOutput("status"); strings.Contains(status, "settings differ") {
		t.Errorf("with equal settings:\n%s", status)
	}
	c.Add(secret(text), "--registration=invite")
	c.AwaitReplicated()
	outsider.AwaitLogged("no join address answers")
	if st, text, err := first.Status(); err != nil || len(st.Members) != 3 {
		t.Errorf("%v: %s", err, text)
	}
	if status := first.CtlOutput("status"); !regexp.MustCompile(`NODES\nregistration +open +1 2\nregistration +invite +3\n\n`).MatchString(status) {
		t.Errorf("with one different setting:\n%s", status)
	}
}

// expireCertificate gives a stopped node the certificate that it would have after months.
func expireCertificate(s *harness.Server, issuer *harness.Server) {
	s.T.Helper()
	load := func(s *harness.Server, name string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(s.TLSFile(name+".pem"), s.TLSFile(name+"-key.pem"))
		if err != nil {
			s.T.Fatal(err)
		}
		return pair
	}
	ca, own := load(issuer, "ca"), load(s, "node").Leaf
	own.NotAfter = time.Now().Add(-time.Minute)
	der, err := x509.CreateCertificate(rand.Reader, own, ca.Leaf, own.PublicKey, ca.PrivateKey)
	if err == nil {
		err = os.WriteFile(s.TLSFile("node.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)
	}
	if err != nil {
		s.T.Fatal(err)
	}
}

// Machines form a cluster with one flag each, and restart with none. They come back even if all
// certificates expired while they were down, the first node is gone, and the gateway was dropped.
func TestClusterJoinsByToken(t *testing.T) {
	w, c := harness.NewNetwork(t, 4), &harness.Cluster{T: t}
	add := func(once string, always ...string) *harness.Server {
		s := harness.NewServer(t, append(always, "--shards=2", "--remove-gateways-after=1s")...)
		c.Nodes = append(c.Nodes, s)
		w.Live(s, len(c.Nodes))
		s.Extra = []string{once}
		s.Restart()
		s.Extra = nil
		return s
	}
	first := add("--init-cluster=" + w.Address(1))
	people := c.People(1, "alice", "bob")
	token := first.CtlOutput("join-token")
	second, third := add("--join-token="+token), add("--join-token="+token)
	c.AwaitReplicated()
	gateway := add("--join-token="+third.CtlOutput("join-token", "--ttl=1d"), "--roles=gateway")
	if status := first.CtlOutput("status"); !strings.Contains(status, w.Address(4)+":7946  "+w.Address(4)+":7947") {
		t.Errorf("the gateway does not have the first node's ports:\n%s", status)
	}
	if _, err := os.Stat(gateway.TLSFile("ca-key.pem")); err == nil {
		t.Error("the gateway has the CA's key")
	}
	if n := strings.Count(first.Logged()+second.Logged(), token); n != 1 { // the harness logs the command line
		t.Errorf("the token is in the logs %d times", n)
	}
	members := func(want int) {
		harness.Eventually(t, fmt.Sprint(want, " members"), func() error {
			if st, text, err := second.Status(); err != nil || len(st.Members) != want {
				return fmt.Errorf("%s: %w", text, err)
			}
			return nil
		})
	}
	gateway.Stop()
	members(3)
	for _, s := range c.Nodes[:3] {
		s.Kill()
	}
	third.Extra = []string{"--join-token=" + token} // an operator may leave the join token in a service file
	for _, s := range c.Nodes[1:] {
		expireCertificate(s, third)
		s.Start()
	}
	members(4)
	for _, s := range c.Nodes[1:] {
		s.AwaitLogged("renewed this node's certificate")
		s.WaitReady()
	}
	(&traffic.Everywhere{Users: []string{"bob"}, Tokens: map[string]string{"writer/1": people["alice/1"]}, Took: map[string][]time.Duration{}}).
		Recover(t, "the renewal", time.Now(), gateway)
}
