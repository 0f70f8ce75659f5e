// Package adminkey reads the credentials of a locked admin address, for the node and for the
// commands that call it.
package adminkey

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// A token has minToken to maxToken characters.
const minToken, maxToken = 16, 1024

// ErrOtherCertificate means that the server is not the node whose certificate was named.
var ErrOtherCertificate = errors.New("the server's certificate is not the one in --admin-tls-cert")

// ReadToken reads a token file. Its errors quote nothing from the file.
func ReadToken(file string) (string, error) {
	data, err := plaintext.ReadFile(file, 4*maxToken)
	if err != nil {
		return "", err
	}
	const advice = "create one with `openssl rand -hex 32`"
	token := plaintext.Unquote(string(data))
	switch {
	case len(token) < minToken || len(token) > maxToken:
		return "", fmt.Errorf("%s holds a token of %d characters, and %d to %d are needed; %s", file, len(token), minToken, maxToken, advice)
	case strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r > '~' }):
		return "", fmt.Errorf("%s must hold one line of printable ASCII; %s", file, advice)
	}
	return token, nil
}

// Files name a client's credentials. Each may be empty.
type Files struct{ Token, CA, Cert string }

// Flags adds the flags, whose defaults come from the environment.
func (f *Files) Flags(fs *flag.FlagSet) {
	add := func(to *string, name, usage string) {
		variable := "ROOKERY_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		fs.StringVar(to, name, plaintext.Unquote(os.Getenv(variable)), usage+"; also "+variable)
	}
	add(&f.Token, "admin-token-file", "file with the token of the admin address")
	add(&f.CA, "admin-ca", "CA certificate file for verifying the admin address, used instead of the system's CAs")
	add(&f.Cert, "admin-tls-cert", "file with the certificate that the admin address presents, which is trusted regardless of the host name")
}

// Access is what a client needs to call an admin address.
type Access struct {
	// Address is as it was given, but without https://.
	Address string
	Token   string      // empty for none
	TLS     *tls.Config // nil for plain HTTP
}

// Open reads the files. TLS is used for an https:// address, and for an address without a
// scheme if a CA or a certificate is named.
func (f Files) Open(address string) (a Access, err error) {
	for _, file := range []*string{&f.Token, &f.CA, &f.Cert} {
		if *file, err = plaintext.Path(*file); err != nil {
			return a, err
		}
	}
	if f.Token != "" {
		if a.Token, err = ReadToken(f.Token); err != nil {
			return a, fmt.Errorf("--admin-token-file: %w", err)
		}
	}
	a.Address = address
	switch scheme, _, _ := strings.Cut(strings.ToLower(address), "://"); {
	case scheme == "https":
		u, err := url.Parse(address)
		if err != nil || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
			return a, errors.New("an admin address with TLS must be https://host:port")
		}
		if a.Address = u.Host; u.Port() == "" {
			a.Address = net.JoinHostPort(u.Hostname(), "443")
		}
	case scheme == "http", f.CA == "" && f.Cert == "":
		return a, nil
	}
	a.TLS, err = f.trust()
	if err == nil && strings.HasPrefix(strings.TrimLeft(a.Address, "."), "/") {
		a.TLS.ServerName = "localhost" // a socket has no name
	}
	return a, err
}

func (f Files) trust() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	switch {
	case f.CA != "":
		text, err := plaintext.ReadPEM(f.CA)
		if config.RootCAs = x509.NewCertPool(); err == nil && !config.RootCAs.AppendCertsFromPEM(text) {
			err = fmt.Errorf("%s holds no certificate", f.CA)
		}
		if err != nil {
			return nil, fmt.Errorf("--admin-ca: %w", err)
		}
	case f.Cert != "":
		text, err := plaintext.ReadPEM(f.Cert)
		block, rest := pem.Decode(text)
		for block != nil && block.Type != "CERTIFICATE" {
			block, rest = pem.Decode(rest)
		}
		if err == nil && block == nil {
			err = fmt.Errorf("%s holds no certificate", f.Cert)
		}
		if err != nil {
			return nil, fmt.Errorf("--admin-tls-cert: %w", err)
		}
		// A command beside the node calls it on loopback, which the certificate seldom names.
		// The comparison replaces the check of the chain and the name.
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(s tls.ConnectionState) error {
			if !bytes.Equal(s.PeerCertificates[0].Raw, block.Bytes) {
				return ErrOtherCertificate
			}
			return nil
		}
	}
	return config, nil
}
