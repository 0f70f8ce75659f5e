package enroll

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// How long a token is valid: by default, at least and at most.
const (
	DefaultTTL = time.Hour
	MinTTL     = time.Second
	MaxTTL     = 7 * 24 * time.Hour
)

const (
	tokenPrefix  = "rkjoin1_" // with the version of the format
	secretLen    = 16
	pinLen       = 16
	pinsMark     = ",#" // between the addresses and the pins, which older versions take for a last, bad address
	maxAddresses = 3
	maxToken     = 2048 // bytes of text
)

// Fingerprint is the SHA-256 of a CA's certificate.
type Fingerprint [sha256.Size]byte

// pin identifies a node's public key.
type pin [pinLen]byte

func pinOf(publicKey []byte) pin {
	sum := sha256.Sum256(publicKey)
	return pin(sum[:])
}

// Token lets new nodes find a cluster, verify it, and get their credentials from it.
type Token struct {
	authority Fingerprint
	secret    [secretLen]byte
	addresses []string // peer addresses of data nodes
	pins      []pin    // of the same data nodes
}

func (t Token) encode() string {
	data := slices.Concat(t.authority[:], t.secret[:], []byte(strings.Join(t.addresses, ",")))
	if len(t.pins) > 0 {
		data = append(data, pinsMark...)
	}
	for _, p := range t.pins {
		data = append(data, p[:]...)
	}
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

// ParseToken reads a token, which may be in quotes or wrapped over lines. Its errors never quote it.
func ParseToken(text string) (Token, error) {
	if len(text) > maxToken {
		return Token{}, fmt.Errorf("this is not a join token: it has more than %d bytes", maxToken)
	}
	text, ok := strings.CutPrefix(plaintext.Unquote(text), tokenPrefix)
	if !ok {
		return Token{}, errors.New("this is not a join token, which begins with " + tokenPrefix + "; `rookery ctl join-token` prints one")
	}
	const fixed = sha256.Size + secretLen
	data, err := plaintext.Base64(text)
	end := len(data) - crc32.Size
	if err != nil || end <= fixed || crc32.ChecksumIEEE(data[:end]) != binary.BigEndian.Uint32(data[end:]) {
		return Token{}, errors.New("the join token is incomplete or damaged; copy it again")
	}

	t := Token{authority: Fingerprint(data), secret: [secretLen]byte(data[sha256.Size:])}
	addresses, pins, _ := strings.Cut(string(data[fixed:end]), pinsMark)
	t.addresses = strings.SplitN(addresses, ",", maxAddresses)
	for ; len(pins) >= pinLen; pins = pins[pinLen:] {
		t.pins = append(t.pins, pin([]byte(pins)))
	}
	return t, nil
}

// recordName names a valid token in the meta group. It depends on the CA, so that a token in a
// backup does not open the restored cluster.
func recordName(authority Fingerprint, secret []byte) string {
	return fmt.Sprintf("%s%x", control.JoinTokenPrefix, sha256.Sum256(slices.Concat(authority[:], secret)))
}
