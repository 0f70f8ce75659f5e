package plaintext

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// maxPEM bounds a PEM file. A bundle of all public CAs has about 200 KiB.
const maxPEM = 4 << 20

var (
	pemBoundary = regexp.MustCompile(`(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*`)
	pemIndent   = regexp.MustCompile(`(?m)^[ \t]+`)
)

// ReadPEM reads certificates or keys. encoding/pem silently skips a block that does not start
// its line, which would drop a certificate from a chain. ReadPEM therefore repairs what
// joining and pasting files leaves behind: byte order marks, missing line breaks, indentation,
// and line breaks written as \n.
func ReadPEM(path string) ([]byte, error) {
	data, err := ReadFile(path, maxPEM)
	if errors.Is(err, ErrBinary) {
		return nil, fmt.Errorf("%w, or convert DER or PKCS #12 to PEM with openssl", err)
	} else if err != nil {
		return nil, err
	}
	text := strings.NewReplacer(BOM, "", "\r\n", "\n", "\r", "\n", `\r`, "", `\n`, "\n", "\u00a0", " ").Replace(string(data))
	text = pemBoundary.ReplaceAllString(text, "\n$1\n")
	data = []byte(pemIndent.ReplaceAllString(text, ""))
	switch block, _ := pem.Decode(data); {
	case block == nil && pemBoundary.Match(data):
		return nil, fmt.Errorf("%s has a damaged or incomplete PEM block", path)
	case block == nil:
		return nil, fmt.Errorf("%s is not PEM: it has no -----BEGIN line; convert DER or PKCS #12 with openssl", path)
	}
	return data, nil
}

// KeyPair is tls.LoadX509KeyPair for files that ReadPEM accepts.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	switch {
	case err == nil:
		return pair, nil
	case bytes.Contains(key, []byte("ENCRYPTED")):
		return pair, fmt.Errorf("%s is protected by a passphrase; remove it with openssl pkey", keyFile)
	}
	return pair, fmt.Errorf("%s and %s: %w", certFile, keyFile, err)
}
