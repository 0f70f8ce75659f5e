package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"
)

// NewKey returns a private key for a node, in PEM, and its public key.
func NewKey() ([]byte, crypto.PublicKey, error) {
	key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	private, err := keyPEM(key)
	return private, key.Public(), err
}

// Certify issues the certificate for a key that a node keeps, in PEM. It is valid from the CA's
// creation on, so a clock that runs ahead cannot make it invalid for the other nodes. The
// units may include peer.GatewayUnit.
func (a *Authority) Certify(node string, public crypto.PublicKey, until time.Time, units ...string) ([]byte, error) {
	cert, err := a.issue(node, public, a.cert.NotBefore, until, units...)
	if err != nil {
		return nil, err
	}
	return certPEM(cert), nil
}

// Holder returns the node to which the CA issued a certificate, even if that has expired.
func (a *Authority) Holder(cert *x509.Certificate) (string, error) {
	if err := cert.CheckSignatureFrom(a.cert); err != nil {
		return "", fmt.Errorf("%w: %w", ErrCert, err)
	}
	_, node, err := names(cert)
	return node, err
}

// TLS returns the CA's own certificate, with which a server proves that it has the CA's key.
func (a *Authority) TLS() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{a.cert.Raw}, PrivateKey: a.key, Leaf: a.cert}
}

// LoadRenewable is Load for a node that renews its own certificate, which may have expired.
func LoadRenewable(cert, key, authority string) (*Pair, error) {
	return loadAt(cert, key, authority, func(leaf *x509.Certificate) time.Time { return leaf.NotBefore })
}

// PublicKey returns the node's public key, in PKIX form.
func (p *Pair) PublicKey() []byte {
	return p.files.Get().Leaf.RawSubjectPublicKeyInfo
}

// Sign signs a statement with the node's key.
func (p *Pair) Sign(statement []byte) ([]byte, error) {
	key, ok := p.files.Get().PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%w: %s is not an ECDSA key", ErrCert, p.key)
	}
	digest := sha256.Sum256(statement)
	return ecdsa.SignASN1(rand.Reader, key, digest[:])
}

// Signed reports whether a signature is that of Sign with the given public key.
func Signed(publicKey, statement, signature []byte) bool {
	parsed, _ := x509.ParsePKIXPublicKey(publicKey) // nil after an error
	key, ok := parsed.(*ecdsa.PublicKey)
	digest := sha256.Sum256(statement)
	return ok && ecdsa.VerifyASN1(key, digest[:], signature)
}
