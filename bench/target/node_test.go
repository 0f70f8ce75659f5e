//go:build unix

package target

import (
	"crypto/tls"
	"path/filepath"
	"strings"
	"testing"
)

// A node that ends unasked is reported at once, with its reason and without the rest of its log. Close ends one that hangs.
func TestDeathIsReported(t *testing.T) {
	for script, want := range map[string]string{
		"kill -STOP $$":            "",
		"echo Welcome":             "ended with exit status 0",
		"echo Welcome; kill -9 $$": "ended with signal: killed",
		"echo Welcome; echo 'rookery: one'; echo two; exit 1": "ended with exit status 1: rookery: one\n  log: two",
		"echo Welcome; echo 'panic: why'; seq 5000; exit 2":   "ended with exit status 2: panic: why\n  log: 1",
	} {
		got := ""
		o, _, err := newOwn("node 2", SelfConfig{Binary: "sh", Dir: t.TempDir(), Died: func(err error) { got = err.Error() }})
		if err != nil {
			t.Fatal(err)
		}
		o.args = []string{"-c", script}
		if err := o.start(); err != nil {
			t.Fatal(err)
		}
		if want != "" {
			<-o.ended
		}
		if err := (&Node{Admin: NewAdmin("nowhere:1"), own: o}).Close(); err != nil {
			t.Error(err)
		}
		if strings.HasPrefix(got, "node 2 (process ") != (want != "") || !strings.Contains(got, want) || strings.Contains(got, "Welcome") {
			t.Errorf("%s: got %.200q, want %q", script, got, want)
		}
	}
}

// A draining node names another node to its clients only if the certificate has that node's address.
func TestCertificateNamesTheAddressOfTheNodes(t *testing.T) {
	n := &Node{own: &own{dir: t.TempDir()}}
	if err := n.useTLS(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(n.own.dir, "tls.pem")
	pair, err := tls.LoadX509KeyPair(file, file)
	if err == nil {
		err = pair.Leaf.VerifyHostname("127.0.0.1")
	}
	if err != nil {
		t.Error(err)
	}
}
