// Package signing signs outgoing requests as the Standard Webhooks specification describes, so
// that a service can verify them with any library for that standard.
package signing

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// Bounds of a secret file.
const (
	secretsMax    = 4
	secretFileMax = 4 << 10
)

// The specification's secret format.
const (
	secretPrefix = "whsec_"
	secretMin    = 24 // bytes
	secretMax    = 64
)

// ErrSecret means that a secret file does not hold secrets.
var ErrSecret = errors.New("not a file of webhook secrets")

// Secrets are the keys of a secret file. There are several during a rotation.
type Secrets [][]byte

// Read reads a secret file. The error holds nothing of it.
func Read(path string) (Secrets, error) {
	data, err := plaintext.ReadFile(path, secretFileMax)
	if errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("read the secret: %w", err)
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSecret, err)
	}
	lines := strings.Fields(string(data))
	if len(lines) == 0 || len(lines) > secretsMax {
		return nil, fmt.Errorf("%w: it must contain 1 to %d lines", ErrSecret, secretsMax)
	}
	keys := make(Secrets, len(lines))
	for i, line := range lines {
		text, ok := strings.CutPrefix(plaintext.Unquote(line), secretPrefix)
		key, err := plaintext.Base64(text)
		if !ok || err != nil || len(key) < secretMin || len(key) > secretMax {
			return nil, fmt.Errorf("%w: line %d must be %s and base64 of %d to %d bytes", ErrSecret, i+1, secretPrefix, secretMin, secretMax)
		}
		keys[i] = key
	}
	return keys, nil
}

// Sign sets the headers webhook-id, webhook-timestamp and webhook-signature.
func (s Secrets) Sign(header http.Header, id string, now time.Time, body []byte) {
	at := strconv.FormatInt(now.Unix(), 10)
	header.Set("Webhook-Id", id)
	header.Set("Webhook-Timestamp", at)
	header.Set("Webhook-Signature", s.Signatures(id, at, body))
}

// Signatures is the value of webhook-signature: one HMAC-SHA256 for each key.
func (s Secrets) Signatures(id, timestamp string, body []byte) string {
	all := make([]string, len(s))
	for i, key := range s {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(id + "." + timestamp + "."))
		h.Write(body)
		all[i] = "v1," + base64.StdEncoding.EncodeToString(h.Sum(nil))
	}
	return strings.Join(all, " ")
}
