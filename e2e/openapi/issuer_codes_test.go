//go:build linux

package openapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// codes walks POST /v1/issuer/tokens, with a provider that wants a secret.
func (w *walk) codes(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client, secret, _ := r.BasicAuth()
		switch {
		case r.Method == http.MethodGet:
			fmt.Fprintf(w, `{"issuer":"http://%s","token_endpoint":"http://%[1]s/token"}`, r.Host)
		case client == "web" && secret == "hush" && r.FormValue("code") == "right":
			fmt.Fprint(w, `{"id_token":"id","access_token":"access"}`)
		default:
			http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
		}
	}))
	defer provider.Close()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("hush\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{
		"--issuer", provider.URL, "--issuer-keys", harness.NewIssuer(t, harness.NewIssuerKey(t, "k")).Keys.URL,
		"--issuer-audience", "web", "--issuer-client-secret-file", secret, "--rate-login", "0.001/4",
	}
	redeem := func(want int, code string) {
		t.Helper()
		const body = `{"code":%q,"codeVerifier":%q,"redirectUri":"https://chat.example.org/"}`
		w.Ask(t, want, "POST /v1/issuer/tokens", "", fmt.Sprintf(body, code, strings.Repeat("v", 43)))
	}

	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = harness.StartServer(t, append(flags, "--web-app=false")...)
	redeem(404, "right")

	w.Server = harness.StartServer(t, flags...)
	redeem(200, "right")
	redeem(400, "")
	redeem(403, "wrong")
	provider.Close()
	redeem(503, "right")
	redeem(429, "right")
}
