package api

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/transport/auth/exchange"
)

const (
	clientSecret = "hush+hush"
	verifier     = "0123456789012345678901234567890123456789abc"
	codeBody     = `{"code":"c&grant_type=password","codeVerifier":"` + verifier + `","redirectUri":"https://chat.example.org/"}`
	codeForm     = "code=c%26grant_type%3Dpassword&code_verifier=" + verifier +
		"&grant_type=authorization_code&redirect_uri=https%3A%2F%2Fchat.example.org%2F"
)

// provider has its token endpoint on another origin than its discovery document, as Google and Cognito do.
type provider struct {
	*world
	document map[string]any
	calls    atomic.Int32 // of the token endpoint
}

func newProvider(t *testing.T, client exchange.Config, token http.HandlerFunc) *provider {
	t.Helper()
	p := &provider{}
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.calls.Add(1)
		token(w, r)
	}))
	t.Cleanup(endpoint.Close)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(p.document)
	})
	issuer := httptest.NewServer(mux)
	t.Cleanup(issuer.Close)

	client.Issuer, client.ClientID = issuer.URL+"/", "web"
	p.document = map[string]any{"issuer": client.Issuer, "token_endpoint": endpoint.URL + "/token"}
	codes, err := exchange.New(client)
	if err != nil {
		t.Fatal(err)
	}
	p.world = newWorld(t, func(c *Config) { c.Exchange = codes })
	return p
}

// redeem may be called concurrently.
func (p *provider) redeem(body string) *httptest.ResponseRecorder {
	out := httptest.NewRecorder()
	p.api.ServeHTTP(out, httptest.NewRequest("POST", "/v1/issuer/tokens", strings.NewReader(body)))
	return out
}

func answerWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

var grant = answerWith(200, `{"id_token":"id","access_token":"access","refresh_token":"refresh"}`)

// The node names the client in the way that the provider takes, and passes on no refresh token.
func TestRedeemCode(t *testing.T) {
	const basic, post = "client_secret_basic", "client_secret_post"
	withSecret := exchange.Config{Secret: clientSecret}
	for _, c := range []struct {
		name    string
		client  exchange.Config
		methods []string
		want    string // Basic authentication, and the form
	}{
		{"a public client", exchange.Config{}, []string{post}, ": client_id=web&" + codeForm},
		{"a resource", exchange.Config{Resource: "api"}, nil, ": client_id=web&" + codeForm + "&resource=api"},
		{"the default method", withSecret, nil, "web:hush%2Bhush " + codeForm},
		{"both methods", withSecret, []string{post, basic}, "web:hush%2Bhush " + codeForm},
		{"only the body", withSecret, []string{post}, ": client_id=web&client_secret=hush%2Bhush&" + codeForm},
	} {
		p := newProvider(t, c.client, func(w http.ResponseWriter, r *http.Request) {
			user, password, _ := r.BasicAuth()
			form, _ := io.ReadAll(r.Body)
			if got := fmt.Sprintf("%s:%s %s", user, password, form); got != c.want {
				t.Errorf("%s: the provider got %s", c.name, got)
			}
			grant(w, r)
		})
		p.document["token_endpoint_auth_methods_supported"] = c.methods
		out := p.redeem(codeBody)
		if out.Body.String() != `{"idToken":"id","accessToken":"access"}` || out.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %d %s %v", c.name, out.Code, out.Body, out.Header())
		}
	}
}

// A failure names its cause to whoever can repair it, and quotes nothing that the provider wrote.
func TestRedeemFailures(t *testing.T) {
	for _, c := range []struct {
		name       string
		token      http.HandlerFunc
		status     int
		says, logs string
	}{
		{"a used code", answerWith(400, `{"error":"invalid_grant","error_description":"hush"}`), 403, "log in again", ""},
		{"a wrong secret", answerWith(400, `{"error":"invalid_client","error_description":"hush"}`), 403, "secret-file", "invalid_client"},
		{"the same at Auth0", answerWith(401, `{"error":"access_denied"}`), 403, "secret-file", "invalid_client"},
		{"no ID token", answerWith(200, `{"access_token":"hush"}`), 403, "scope openid", "scope openid"},
		{"an unknown error", answerWith(400, `{"error":"hush"}`), 503, "log has the cause", "status 400"},
		{"a proxy's page", answerWith(502, `<p>hush`), 503, "log has the cause", "status 502"},
		{"a redirect", answerWith(307, ``), 503, "log has the cause", "redirect"},
		{"too much", answerWith(200, strings.Repeat("hush", 1<<17)), 503, "log has the cause", "too long"},
	} {
		p := newProvider(t, exchange.Config{Secret: clientSecret}, c.token)
		out := p.redeem(codeBody)
		body, log := out.Body.String(), p.log.String()
		if out.Code != c.status || !strings.Contains(body, c.says) || p.calls.Load() != 1 {
			t.Errorf("%s: %d %s after %d calls", c.name, out.Code, body, p.calls.Load())
		}
		if !strings.Contains(log, c.logs) || c.logs == "" && log != "" {
			t.Errorf("%s: the log is %s", c.name, log)
		}
		if strings.Contains(body+log, "hush") || strings.Contains(body+log, verifier) {
			t.Errorf("%s: a secret is in %s %s", c.name, body, log)
		}
	}
}

// The secret goes only to the endpoint that the configured issuer names.
func TestRedeemChecksDiscovery(t *testing.T) {
	for member, logs := range map[string]string{"issuer": "setting must match", "token_endpoint": "must begin with https"} {
		p := newProvider(t, exchange.Config{Secret: clientSecret}, grant)
		p.document[member] = "other"
		if out := p.redeem(codeBody); out.Code != 503 || p.calls.Load() != 0 || !strings.Contains(p.log.String(), logs) {
			t.Errorf("another %s: %d %s, and the log is %s", member, out.Code, out.Body, p.log)
		}
	}
}

// A caller chooses no grant, client or destination, and cannot leave PKCE out.
func TestRedeemTakesOnlyCodes(t *testing.T) {
	p := newProvider(t, exchange.Config{Secret: clientSecret}, grant)
	for field, body := range map[string]string{
		"grant_type":    `{"grant_type":"client_credentials",` + codeBody[1:],
		"refreshToken":  `{"refreshToken":"r",` + codeBody[1:],
		"tokenEndpoint": `{"tokenEndpoint":"/elsewhere",` + codeBody[1:],
		"codeVerifier":  strings.Replace(codeBody, verifier, "", 1),
		"code":          strings.Replace(codeBody, "c&", strings.Repeat("c", 8<<10), 1),
		"redirectUri":   strings.Replace(codeBody, "chat", strings.Repeat("c", 2<<10), 1),
	} {
		if out := p.redeem(body); out.Code != 400 || !strings.Contains(out.Body.String(), field+":") || p.calls.Load() != 0 {
			t.Errorf("%s: %d %s", field, out.Code, out.Body)
		}
	}
}

// A slow provider holds only so many requests.
func TestRedeemsAreBounded(t *testing.T) {
	arrived, release := make(chan struct{}, exchange.Concurrent+1), make(chan struct{})
	p := newProvider(t, exchange.Config{}, func(w http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		<-release
		grant(w, r)
	})
	var waiting sync.WaitGroup
	for range exchange.Concurrent {
		waiting.Go(func() { p.redeem(codeBody) })
		<-arrived
	}
	if out := p.redeem(codeBody); out.Code != 503 || !strings.Contains(out.Body.String(), "too many logins") {
		t.Errorf("one more: %d %s", out.Code, out.Body)
	}

	close(release)
	waiting.Wait()
	if out := p.redeem(codeBody); out.Code != 200 {
		t.Errorf("afterwards: %d %s", out.Code, out.Body)
	}
}
