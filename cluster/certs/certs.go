// Package certs provides mutual TLS between the nodes of a cluster. Each cluster has its own
// certificate authority (CA). A node's certificate identifies the cluster and the node by a URI
// (see peer.NodeURI). It names no real host, so nodes can move.
package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/reread"
)

// host is the DNS name in every node certificate, because TLS requires one. The URI holds the real
// identity.
const host = "node.rookery.internal"

// Certificate lifetimes.
const (
	AuthorityLife = 20 * 365 * 24 * time.Hour
	NodeLife      = 5 * 365 * 24 * time.Hour
	// backdate lets a node whose clock is far behind connect, and so learn of that from the others.
	backdate = 10 * 365 * 24 * time.Hour
)

// ErrCert means that a file does not hold the expected certificate.
var ErrCert = errors.New("unusable certificate")

// Authority signs the certificates of one cluster's nodes.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority creates the CA of a cluster.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	return selfSigned(key, cluster, now.Add(-backdate), now.Add(AuthorityLife))
}

func newKey() (crypto.Signer, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("certs: generate key: %w", err)
	}
	return key, nil
}

func selfSigned(key crypto.Signer, cluster string, from, until time.Time) (*Authority, error) {
	uri, err := url.Parse(peer.NodeURI(cluster, ""))
	if err != nil {
		return nil, fmt.Errorf("certs: %w", err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Rookery cluster " + cluster}, URIs: []*url.URL{uri},
		NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	a := &Authority{cert: template, key: key}
	if a.cert, err = a.sign(template, key.Public()); err != nil {
		return nil, err
	}
	return a, nil
}

func (a *Authority) sign(template *x509.Certificate, public crypto.PublicKey) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, fmt.Errorf("certs: generate serial number: %w", err)
	}
	template.SerialNumber = serial
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("certs: sign: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("certs: sign: %w", err)
	}
	return cert, nil
}

// Cluster returns the id of the CA's cluster.
func (a *Authority) Cluster() (string, error) {
	cluster, _, err := names(a.cert)
	return cluster, err
}

// Node issues a node's certificate and key, in PEM.
func (a *Authority) Node(node string, now time.Time) (cert, key []byte, err error) {
	private, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	signed, err := a.issue(node, private.Public(), now.Add(-backdate), now.Add(NodeLife))
	if err != nil {
		return nil, nil, err
	}
	key, err = keyPEM(private)
	return certPEM(signed), key, err
}

func (a *Authority) issue(node string, public crypto.PublicKey, from, until time.Time, units ...string) (*x509.Certificate, error) {
	cluster, err := a.Cluster()
	if err != nil {
		return nil, err
	}
	uri, err := url.Parse(peer.NodeURI(cluster, node))
	if err != nil {
		return nil, fmt.Errorf("certs: %w", err)
	}
	return a.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "Rookery node " + node, OrganizationalUnit: units}, URIs: []*url.URL{uri}, DNSNames: []string{host},
		NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, public)
}

// PEM returns the CA's certificate and key.
func (a *Authority) PEM() (cert, key []byte, err error) {
	key, err = keyPEM(a.key)
	return certPEM(a.cert), key, err
}

func certPEM(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

func keyPEM(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("certs: encode key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// ReadAuthority loads a CA from its files.
func ReadAuthority(certFile, keyFile string) (*Authority, error) {
	pair, err := plaintext.KeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("certs: authority: %w", err)
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("%w: %s is not a CA certificate", ErrCert, certFile)
	}
	return &Authority{cert: pair.Leaf, key: key}, nil
}

// names returns the cluster and node in a certificate's URI. node is empty for the CA.
func names(cert *x509.Certificate) (cluster, node string, err error) {
	for _, u := range cert.URIs {
		if node := strings.TrimPrefix(u.Path, "/"); u.Host != "" && u.String() == peer.NodeURI(u.Host, node) {
			return u.Host, node, nil
		}
	}
	return "", "", fmt.Errorf("%w: it has no cluster and node URI", ErrCert)
}

// Pair is a node's certificate and key.
type Pair struct {
	Cluster, Node string // from the certificate's URI

	key   string
	pool  *x509.CertPool
	files *reread.Files[*tls.Certificate]
}

// Load reads a node's certificate and key, and verifies them against the CA. Intermediate
// certificates follow the node's own in its file.
func Load(cert, key, authority string) (*Pair, error) {
	return loadAt(cert, key, authority, func(*x509.Certificate) time.Time { return time.Now() })
}

// loadAt is Load for a certificate that must be valid at the time that at returns.
func loadAt(cert, key, authority string, at func(*x509.Certificate) time.Time) (*Pair, error) {
	ca, err := plaintext.ReadPEM(authority)
	if err != nil {
		return nil, fmt.Errorf("node-ca: %w", err)
	}
	p := &Pair{key: key, pool: x509.NewCertPool()}
	if !p.pool.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("node-ca: %w: %s contains no certificate", ErrCert, authority)
	}
	p.files, err = reread.Open(func() (*tls.Certificate, error) {
		pair, err := plaintext.KeyPair(cert, key)
		return &pair, err
	}, cert, key)
	if err != nil {
		return nil, fmt.Errorf("node-cert: %w", err)
	}
	leaf := p.files.Get().Leaf
	if p.Cluster, p.Node, err = names(leaf); err != nil || p.Node == "" {
		return nil, fmt.Errorf("node-cert: %s: %w", cert, errors.Join(err, ErrCert))
	}
	usage := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	if at(leaf).After(leaf.NotAfter) {
		return nil, fmt.Errorf("node-cert: %w: %s expired on %s; renew it with `rookery tls node`", ErrCert, cert, leaf.NotAfter.Format(time.DateOnly))
	}
	issuers, err := intermediates(p.files.Get())
	if err != nil {
		return nil, fmt.Errorf("node-cert: %s: %w", cert, err)
	}
	options := x509.VerifyOptions{Roots: p.pool, Intermediates: x509.NewCertPool(), DNSName: host, KeyUsages: usage[:1], CurrentTime: at(leaf)}
	for _, c := range issuers {
		options.Intermediates.AddCert(c)
	}
	_, err = leaf.Verify(options)
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return nil, fmt.Errorf("node-cert: %s is not signed by %s (append any intermediate certificates to the former): %w", cert, authority, err)
	case err != nil:
		return nil, fmt.Errorf("node-cert: %s: %w", cert, err)
	}
	return p, nil
}

// intermediates returns the certificates that follow the node's own.
func intermediates(pair *tls.Certificate) ([]*x509.Certificate, error) {
	return x509.ParseCertificates(slices.Concat(pair.Certificate[1:]...))
}

// Reload takes a renewed certificate from the files. After an error, the old one stays in use.
func (p *Pair) Reload() (changed bool, err error) { return p.files.Reload() }

func (p *Pair) latest() (*tls.Certificate, error) { return p.files.Get(), nil }

// Expires returns when the current certificate, or the first of its intermediates, expires.
func (p *Pair) Expires() time.Time {
	pair := p.files.Get()
	expires := pair.Leaf.NotAfter
	issuers, _ := intermediates(pair) // peers refuse a malformed chain, and both ends log that
	for _, c := range issuers {
		if c.NotAfter.Before(expires) {
			expires = c.NotAfter
		}
	}
	return expires
}

// Config returns the TLS configuration for both ends of a link.
func (p *Pair) Config() *tls.Config { return linkConfig(p.pool, p.latest) }

// IsLink reports whether a TLS client says that it is a node opening a link. It has proved nothing yet.
func IsLink(hello *tls.ClientHelloInfo) bool {
	return hello.ServerName == host && slices.Contains(hello.SupportedProtos, "h2")
}

func linkConfig(pool *x509.CertPool, latest func() (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return latest() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return latest() },
		RootCAs:              pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
		ServerName: host, MinVersion: tls.VersionTLS13,
	}
}
