package conns

import (
	"crypto/tls"
	"fmt"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/reread"
)

// TLS returns a server configuration for a certificate chain and its key. A handshake reads no file:
// it shows the pair that reload last found usable.
func TLS(certFile, keyFile string) (config *tls.Config, reload func() (changed bool, err error), err error) {
	pair, err := reread.Open(func() (*tls.Certificate, error) {
		cert, err := plaintext.KeyPair(certFile, keyFile)
		return &cert, err
	}, certFile, keyFile)
	if err != nil {
		return nil, nil, fmt.Errorf("conns: certificate: %w", err)
	}
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return pair.Get(), nil },
	}, pair.Reload, nil
}
