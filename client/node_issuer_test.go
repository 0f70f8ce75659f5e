package client_test

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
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

// A device that the backend has linked is asked for once, and only a device of the user is stored.
func TestCredentials(t *testing.T) {
	t.Parallel()
	n, path := newNode(t), filepath.Join(t.TempDir(), "store")
	n.person("bob")
	response, err := http.Post(n.url()+"/v1/devices", "application/json", strings.NewReader(`{"user":"bob","password":"correct horse"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	linked, _ := io.ReadAll(response.Body)

	calls := 0
	config := func(user, answer string) client.Config {
		store, err := client.OpenFileStore(path)
		if err != nil {
			t.Fatal(err)
		}
		return client.Config{URL: n.url(), User: user, Store: store, Credentials: func(context.Context) (string, error) {
			calls++
			return answer, nil
		}}
	}
	for user, answer := range map[string]string{"bob": `{"code":"not_found"}`, "alice": string(linked)} {
		if _, err := client.OpenOrRegister(t.Context(), config(user, answer)); !errors.Is(err, client.ErrUnauthenticated) {
			t.Fatalf("wrong credentials for %s: %v", user, err)
		}
	}

	calls = 0
	for range 2 {
		bob := open(t, config("bob", string(linked)))
		if _, err := bob.Devices(t.Context()); errors.Join(err, bob.Close()) != nil || calls != 1 {
			t.Fatalf("after %d calls: %v", calls, err)
		}
	}
}
