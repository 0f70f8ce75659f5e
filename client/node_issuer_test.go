package client_test

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
)

// An issuer's token does what a password does, and never hands one user's store to another.
func TestIssuerToken(t *testing.T) {
	t.Parallel()
	check := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	public, private, err := ed25519.GenerateKey(nil)
	check(err, nil)
	encode, dir := base64.RawURLEncoding.EncodeToString, t.TempDir()
	keys := filepath.Join(dir, "keys")
	check(os.WriteFile(keys, fmt.Appendf(nil, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public)), 0o600), nil)
	n := newNode(t, "--issuer", "acme", "--issuer-keys", keys)
	sign := func(claims string) string {
		text := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(fmt.Appendf(nil, `{"iss":"acme",%s,"exp":%d}`, claims, time.Now().Add(time.Hour).Unix()))
		return text + "." + encode(ed25519.Sign(private, []byte(text)))
	}
	token := func(user string) string { return sign(fmt.Sprintf(`"sub":%q`, user)) }
	config := func(token string) client.Config {
		store, err := client.OpenFileStore(filepath.Join(dir, "store"))
		check(err, nil)
		return client.Config{URL: n.url(), Store: store, IssuerToken: func(context.Context) (string, error) { return token, nil }}
	}
	check(open(t, config(token("bob"))).Close(), nil)

	// A user can often choose a claim such as the nickname. The device of Eve's token need not exist.
	source := func(claims string) client.Config {
		cfg := config(sign(claims))
		cfg.TokenSource, cfg.IssuerToken = cfg.IssuerToken, nil
		return cfg
	}
	_, err = client.Open(t.Context(), config(sign(`"sub":"eve","nickname":"bob"`)))
	check(err, client.ErrOtherUser)
	_, err = client.Open(t.Context(), source(`"sub":"eve","nickname":"bob","device":1`))
	check(err, client.ErrOtherUser)
	check(open(t, config(token("bob"))).Close(), nil)
	check(open(t, source(`"sub":"bob","device":1`)).Close(), nil)

	_, err = client.Open(t.Context(), config("an error page"))
	check(err, client.ErrUnauthenticated)
	failing := config("")
	failing.IssuerToken = func(context.Context) (string, error) { return "", os.ErrDeadlineExceeded }
	_, err = client.Open(t.Context(), failing)
	check(err, os.ErrDeadlineExceeded)
	named := config("expired")
	named.User = "bob"
	bob := open(t, named)
	check(bob.DeleteAccountWithIssuerToken(t.Context(), token("alice")), client.ErrPermissionDenied)
	check(bob.DeleteAccountWithIssuerToken(t.Context(), token("bob")), nil)
	check(bob.Receive(t.Context(), func(context.Context, client.Event) error { return nil }), client.ErrUnlinked)
	check(bob.Close(), nil)
	_, err = client.Open(t.Context(), config(token("alice")))
	check(err, client.ErrPermissionDenied)
}
