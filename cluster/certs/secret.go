package certs

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// Limits on a cluster secret, in bytes.
const minSecret, maxSecretFile = 32, 4 << 10

// GossipKeyLen is the length of the key that encrypts gossip.
const GossipKeyLen = 32

// Secret is what all nodes derive from one shared file. It does not determine the cluster's id,
// so two clusters with the same secret still tell each other apart.
type Secret struct {
	GossipKey []byte

	authority ed25519.PrivateKey
}

// ReadSecret reads a cluster secret. White space and surrounding quotes do not count, so
// that copies made with different tools agree.
func ReadSecret(file string) (*Secret, error) {
	data, err := plaintext.ReadFile(file, maxSecretFile)
	if err != nil {
		return nil, err
	}
	const advice = "create one with `openssl rand -base64 32`"
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s is not text; %s", file, advice)
	}
	text := strings.Join(strings.Fields(plaintext.Unquote(string(data))), "")
	if len(text) < minSecret {
		return nil, fmt.Errorf("%s holds a secret of %d bytes, and at least %d are needed; %s", file, len(text), minSecret, advice)
	}
	keys, err := hkdf.Key(sha256.New, []byte(text), nil, "rookery cluster secret 1", GossipKeyLen+ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("certs: derive keys: %w", err)
	}
	return &Secret{keys[:GossipKeyLen], ed25519.NewKeyFromSeed(keys[GossipKeyLen:])}, nil
}

// Config returns a node's TLS configuration for both ends of a link. Its certificate exists only
// in memory. It never expires, because the node could sign another at any time.
func (s *Secret) Config(node string) (*tls.Config, error) {
	from, until := time.Unix(0, 0), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // RFC 5280, 4.1.2.5
	a, err := selfSigned(s.authority, peer.AnyCluster, from, until)
	if err != nil {
		return nil, err
	}
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	leaf, err := a.issue(node, key.Public(), from, until)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	pair := &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}
	return linkConfig(pool, func() (*tls.Certificate, error) { return pair, nil }), nil
}
