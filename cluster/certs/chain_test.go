package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"strings"
	"testing"
	"time"
)

// issuedBy returns an authority that parent has signed, or a root if parent is nil.
// Unlike the result of NewAuthority, it may sign other authorities.
func issuedBy(t *testing.T, parent *Authority, name string, life time.Duration) *Authority {
	t.Helper()
	a := authority(t, "c")
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, URIs: a.cert.URIs, NotBefore: a.cert.NotBefore, NotAfter: time.Now().Add(life),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if parent == nil {
		parent = &Authority{cert: template, key: a.key}
	}
	var err error
	a.cert, err = parent.sign(template, a.key.Public())
	done(t, err)
	return a
}

// A company's root rarely signs servers itself. Nodes with different intermediates
// trust each other through the root.
func TestIntermediates(t *testing.T) {
	root := issuedBy(t, nil, "root", AuthorityLife)
	var nodes []*Pair
	for _, name := range []string{"a", "b"} {
		issuer := issuedBy(t, root, "issuer of "+name, time.Hour)
		f, err := pair(t, issuer, root, name)
		if err == nil || !strings.Contains(err.Error(), "intermediate") {
			t.Errorf("without the intermediate: %v", err)
		}
		leaf, err := os.ReadFile(f.cert)
		done(t, err)
		done(t, os.WriteFile(f.cert, append(leaf, certPEM(issuer.cert)...), 0o600))
		p := load(t, f)
		if !p.Expires().Equal(issuer.cert.NotAfter) {
			t.Errorf("expires at %v, its intermediate at %v", p.Expires(), issuer.cert.NotAfter)
		}
		nodes = append(nodes, p)
	}
	_, err := handshake(t, nodes[0], nodes[1])
	done(t, err)
}
