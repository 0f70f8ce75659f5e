package node

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/waittest"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// testProvider serves a key set at /keys, and has signed a token for the audience "chat".
type testProvider struct {
	url, token string
	silent     atomic.Bool
}

func startProvider(t *testing.T) *testProvider {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	encode := base64.RawURLEncoding.EncodeToString
	public := encode(private[ed25519.SeedSize:])
	p := &testProvider{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case p.silent.Load():
			<-r.Context().Done()
		case r.URL.Path == "/keys":
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"k","x":%q}]}`, public)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)

	claims := fmt.Appendf(nil, `{"iss":%q,"aud":"chat","sub":"ann","device":1,"exp":%d}`, server.URL, time.Now().Add(time.Hour).Unix())
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(claims)
	p.url, p.token = server.URL, signed+"."+encode(ed25519.Sign(private, []byte(signed)))
	return p
}

// startWithProvider returns a node that has loaded the provider's keys.
func (w *testCluster) startWithProvider(p *testProvider) *Node {
	n := w.start(w.t.TempDir(), func(c *Config) { c.Issuer.Name, c.Issuer.Keys, c.Issuer.Audience = p.url, p.url+"/keys", "chat" })
	if err := n.WaitReady(patientContext(w.t)); err != nil {
		w.t.Fatal(err)
	}
	return n
}

// set stores the JSON of a setting for the whole cluster.
func (w *testCluster) set(n *Node, name, value string) {
	w.t.Helper()
	change := func(next *controlpb.Settings) error {
		next.Values[name] = value
		return nil
	}
	if pending, err := n.cluster.ChangeSettings(w.t.Context(), change); err != nil || len(pending) > 0 {
		w.t.Fatalf("%s: %v, pending %v", name, err, pending)
	}
}

// A typo in issuer-keys must not take the node out of its load balancer, and the status must say what fails.
func TestOnlyLoginsNeedTheProvider(t *testing.T) {
	t.Parallel()
	w, provider := &testCluster{t: t}, startProvider(t)
	n := w.startWithProvider(provider)
	defer w.end(n)

	w.set(n, "issuer-keys", strconv.Quote(provider.url+"/typo"))
	waittest.Until(t, "the status names the provider's answer", func() bool {
		return slices.ContainsFunc(n.checks.Report(), func(p *controlpb.Problem) bool {
			return p.GetKind() == "issuer-keys" && strings.Contains(p.GetCause(), "404") && !p.GetNotServing()
		})
	})
	if err := n.servingClients(); err != nil {
		t.Errorf("/servingz: %v", err)
	}
	if _, err := n.Identify(provider.token); err == nil {
		t.Error("the keys of the former URL are still trusted")
	}
}

// A change of another setting keeps the keys, but no verdict that the former settings gave.
func TestSettingsKeepTheProvidersKeys(t *testing.T) {
	t.Parallel()
	w, provider := &testCluster{t: t}, startProvider(t)
	n := w.startWithProvider(provider)
	defer w.end(n)

	provider.silent.Store(true)
	w.set(n, "token-life", fmt.Sprint(int64(2*time.Hour)))
	if _, err := n.Identify(provider.token); err != nil {
		t.Errorf("after a change of token-life: %v", err)
	}
	w.set(n, "issuer-audience", `"other"`)
	if _, err := n.Identify(provider.token); err == nil || !strings.Contains(err.Error(), "audience does not match") {
		t.Errorf("after a change of issuer-audience: %v", err)
	}
}
