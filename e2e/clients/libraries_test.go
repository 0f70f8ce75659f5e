//go:build linux

package clients

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// runScript runs JavaScript with the libraries in e2e/agents, and returns what it prints.
func runScript(t *testing.T, script string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.WaitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", append([]string{"-e", script}, args...)...)
	cmd.Dir, cmd.Stderr = harness.NodeProject(t, "e2e/agents"), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("node: %v\n%s", err, out)
	}
	return strings.TrimSpace(string(out))
}

// patientTusScript uploads three parts, and prints the media id. Only its delays are not the defaults.
const patientTusScript = `
const [endpoint, token] = process.argv.slice(1)
new (require('tus-js-client').Upload)(Buffer.from('one two six '), {
  endpoint, chunkSize: 4, retryDelays: Array(10).fill(0), headers: {Authorization: 'Bearer ' + token},
  onSuccess: ({lastResponse}) => console.log(lastResponse.getHeader('Rookery-Media-Id')),
}).start()`

// tus-js-client keeps its upload through temporary refusals, behind a proxy with a path prefix.
func TestTusClientResumesBehindAPrefix(t *testing.T) {
	t.Parallel()
	s, limited := harness.StartServer(t, "--shards", "4"), harness.StartServer(t, "--shards", "4", "--rate-requests", "0.001/1")
	token, spent := s.CreateUser("alice"), limited.CreateUser("alice")
	limited.ExpectStatus(200, "GET /v1/devices", spent, "")
	var requests, created atomic.Int32
	proxy := httptest.NewServer(http.StripPrefix("/chat", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		to := s
		switch n := requests.Add(1); {
		case n == 1, n == 4, n == 5: // the first POST, the second PATCH and the HEAD after it
			to = limited
			r.Out.Header.Set("Authorization", "Bearer "+spent)
		case r.In.URL.Path == "/v1/uploads":
			created.Add(1)
		}
		r.SetURL(&url.URL{Scheme: "http", Host: to.Address})
		r.Out.Host = r.In.Host
		r.Out.Header.Set("X-Forwarded-Prefix", "/chat/")
	}}))
	defer proxy.Close()
	base := proxy.URL + "/chat"
	id := runScript(t, patientTusScript, base+"/v1/uploads", token)
	if created.Load() != 1 {
		t.Errorf("the client began %d uploads", created.Load())
	}
	alice := harness.MediaClient{T: t, REST: &harness.REST{Base: base, Token: token, HTTP: proxy.Client()}}
	alice.Expect(id, []byte("one two six "))

	var link struct{ URL string }
	alice.Decode(201, "POST", "/v1/media/"+id+"/links", "", &link)
	header, _ := alice.Exchange(201, "POST", "/v1/media?_=1", "x")
	_, nodes := alice.Exchange(200, "GET", "/v1/nodes", "")
	for _, text := range []string{link.URL, header.Get("Location"), string(nodes)} {
		if !strings.Contains(text, "/chat/v1/") {
			t.Errorf("%s lacks the prefix", text)
		}
	}
	alice.Refused(400, "parallel uploads", "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(1), "Upload-Concat: partial")
}

// polyfillScript prints the payloads that event-source-polyfill gets. It breaks the stream after the
// backlog, and sends a message once the library has reconnected.
const polyfillScript = `
const [api, token, sender, message] = process.argv.slice(1)
const realFetch = fetch
let stream, drains = 0
globalThis.fetch = (url, options) => realFetch(url, {...options, signal: (stream = new AbortController()).signal})
globalThis.self = globalThis
const source = new (require('event-source-polyfill').EventSourcePolyfill)(api + '/events', {headers: {Authorization: 'Bearer ' + token}})
source.addEventListener('error', (e) => { if (e.status) process.exit(1) })
source.addEventListener('drained', () => {
  if (++drains === 1) stream.abort()
  else realFetch(api + '/messages', {method: 'POST', body: message, headers: {Authorization: 'Bearer ' + sender}})
})
source.addEventListener('deliver', (e) => {
  console.log(atob(JSON.parse(e.data).deliver.payload))
  if (drains > 1) process.exit(0)
})`

// event-source-polyfill names its last event in the query.
func TestEventSourcePolyfillResumes(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	alice, bob := s.CreateUser("alice"), s.CreateUser("bob")
	message := func(payload string) string {
		return fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":%q}`, harness.NewID(), payload)
	}
	if status, out := s.REST("POST /v1/messages", alice, message("b25l")); status >= 300 {
		t.Fatal(out)
	}
	if got := runScript(t, polyfillScript, "http://"+s.Address+"/v1", bob, alice, message("dHdv")); got != "one\ntwo" {
		t.Errorf("the library got %q", got)
	}
	s.ExpectStatus(204, "GET /v1/events?lastEventId=displaced", bob, "")
}
