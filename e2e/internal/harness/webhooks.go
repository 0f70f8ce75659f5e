//go:build linux

package harness

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// eventSecret signs the webhook requests of the tests.
const eventSecret = "whsec_c2VjcmV0IGZvciB0aGUgZXZlbnRzIG9mIGEgdGVzdA=="

// EventReceiver is a webhook endpoint that accepts a limited number of requests, and refuses the rest.
type EventReceiver struct {
	t     *testing.T
	Flags []string

	mu       sync.Mutex
	budget   int
	requests []EventRequest // also the refused ones
}

// EventRequest is one request that an EventReceiver has received.
type EventRequest struct {
	Headers map[string]string `json:"headers"`
	Body    string            `json:"body"`
	taken   bool
}

// NewEventReceiver starts a receiver that accepts at most budget requests.
func NewEventReceiver(t *testing.T, budget int) *EventReceiver {
	r := &EventReceiver{t: t, budget: budget}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.Flags = []string{"--shards", "4", "--webhook-url", server.URL, "--webhook-secret-file", EventSecretFile(t)}
	return r
}

// EventSecretFile writes eventSecret to a file, and returns the path.
func EventSecretFile(t *testing.T) string {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(eventSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return secret
}

func (r *EventReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // the node was killed
	}
	if len(body) == 0 { // the node tries a changed URL
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	got := EventRequest{Headers: map[string]string{}, Body: string(body)}
	for _, name := range []string{"webhook-id", "webhook-timestamp", "webhook-signature"} {
		got.Headers[name] = request.Header.Get(name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if got.taken = r.budget > 0; got.taken {
		r.budget--
	} else {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	r.requests = append(r.requests, got)
}

// Allow sets how many more requests the receiver accepts.
func (r *EventReceiver) Allow(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.budget = n
}

// Recorded returns all requests so far.
func (r *EventReceiver) Recorded() []EventRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.requests)
}

// Events returns the accepted bodies, without duplicates. All attempts to deliver an event must have the same id and body.
func (r *EventReceiver) Events() (bodies []string) {
	bodyOf, idOf, taken := map[string]string{}, map[string]string{}, map[string]bool{}
	for _, request := range r.Recorded() {
		id, body := request.Headers["webhook-id"], request.Body
		if bodyOf[id] != "" && bodyOf[id] != body || idOf[body] != "" && idOf[body] != id {
			r.t.Fatalf("%s %s came after %s %s", id, body, idOf[body], bodyOf[id])
		}
		bodyOf[id], idOf[body] = body, id
		if request.taken && !taken[id] {
			taken[id], bodies = true, append(bodies, body)
		}
	}
	return bodies
}

// AwaitEvents waits until the receiver has accepted at least n events.
func (r *EventReceiver) AwaitEvents(n int) {
	r.t.Helper()
	Eventually(r.t, fmt.Sprintf("the receiver has %d events", n), func() error {
		if got := len(r.Events()); got < n {
			return fmt.Errorf("it has %d", got)
		}
		return nil
	})
}

// Verify checks the signature of every request with the npm package standardwebhooks.
func (r *EventReceiver) Verify() {
	r.t.Helper()
	requests := r.Recorded()
	cmd := exec.Command("node", "--import", "tsx", "test/verify-webhooks.ts")
	cmd.Dir = NodeProject(r.t, "web")
	cmd.Stdin, cmd.Stderr = strings.NewReader(JSON(map[string]any{"secret": eventSecret, "requests": requests})), os.Stderr
	if out, err := cmd.Output(); err != nil || string(out) != strconv.Itoa(len(requests)) {
		r.t.Errorf("%q of %d signatures are valid (%v)", out, len(requests), err)
	}
}
