//go:build linux

package harness

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// Issuer is an external identity provider: it serves a key set and signs tokens.
type Issuer struct {
	t    *testing.T
	Keys *httptest.Server

	mu      sync.Mutex
	set     []byte
	fetches int
	down    bool
}

// IssuerKey is one of the issuer's signing keys.
type IssuerKey struct {
	ID      string
	Private ed25519.PrivateKey
}

// NewIssuerKey generates an Ed25519 key.
func NewIssuerKey(t *testing.T, id string) IssuerKey {
	t.Helper()
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return IssuerKey{id, private}
}

// NewIssuer starts an issuer that publishes these keys.
func NewIssuer(t *testing.T, keys ...IssuerKey) *Issuer {
	i := &Issuer{t: t}
	i.Publish(keys...)
	i.Keys = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.fetches++
		if i.down {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		_, _ = w.Write(i.set)
	}))
	t.Cleanup(i.Keys.Close)
	return i
}

// Base64URL encodes data as a JWT does.
func Base64URL(data []byte) string { return base64.RawURLEncoding.EncodeToString(data) }

// Publish replaces the key set.
func (i *Issuer) Publish(keys ...IssuerKey) {
	var jwks []string
	for _, k := range keys {
		jwks = append(jwks, fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","use":"sig","kid":%q,"x":%q}`, k.ID, Base64URL(k.Private.Public().(ed25519.PublicKey))))
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.set = []byte(`{"keys":[` + strings.Join(jwks, ",") + `]}`)
}

// Fail makes requests for the key set fail, or succeed again.
func (i *Issuer) Fail(down bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.down = down
}

// Fetched counts the requests for the key set.
func (i *Issuer) Fetched() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.fetches
}

// Flags are the settings of a node that trusts the issuer.
func (i *Issuer) Flags() []string {
	return []string{"--issuer", "https://login.example.org", "--issuer-audience", "chat", "--issuer-keys", i.Keys.URL + "/certs"}
}

// Token signs a token for a user, and for a device unless device is 0.
func (i *Issuer) Token(k IssuerKey, user string, device int, life time.Duration) string {
	i.t.Helper()
	claims := map[string]any{"iss": "https://login.example.org", "aud": []string{"account", "chat"}, "sub": user, "iat": time.Now().Unix(), "exp": time.Now().Add(life).Unix()}
	if device != 0 {
		claims["device"] = device
	}
	header, err1 := json.Marshal(map[string]any{"alg": "EdDSA", "typ": "JWT", "kid": k.ID})
	body, err2 := json.Marshal(claims)
	if err := errors.Join(err1, err2); err != nil {
		i.t.Fatal(err)
	}
	text := Base64URL(header) + "." + Base64URL(body)
	return text + "." + Base64URL(ed25519.Sign(k.Private, []byte(text)))
}
