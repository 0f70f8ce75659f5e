package client_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client"
)

// moderator is a before-send hook. It refuses spam and CONTROL messages, and adds "!" to the rest.
type moderator struct{ fixed atomic.Pointer[string] } // if set, the answer to everything

func (m *moderator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e struct {
		Data struct {
			Kind    string
			Payload []byte
		}
	}
	if fixed := m.fixed.Load(); fixed != nil {
		fmt.Fprint(w, *fixed)
	} else if json.NewDecoder(r.Body).Decode(&e) == nil && r.Header.Get("Webhook-Signature") != "" {
		allow := !bytes.Equal(e.Data.Payload, []byte("spam")) && e.Data.Kind != "CONTROL"
		_ = json.NewEncoder(w).Encode(map[string]any{"allow": allow, "reason": "No spam", "payload": append(e.Data.Payload, '!')})
	}
}

// serve starts the hook, and returns the flags that make a node ask it.
func (m *moderator) serve(t *testing.T) []string {
	backend, secret := httptest.NewServer(m), filepath.Join(t.TempDir(), "secret")
	t.Cleanup(backend.Close)
	if err := os.WriteFile(secret, []byte("whsec_"+strings.Repeat("abcd", 8)), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--before-send-url", backend.URL, "--before-send-timeout", "30s", "--webhook-secret-file", secret}
}

// The hook decides on every path of a real node, and its first verdict stays the one that counts.
func TestBeforeSend(t *testing.T) {
	t.Parallel()
	hook := &moderator{}
	n := newNode(t, append(hook.serve(t), "--rate-login", "1000/1000")...)
	hookInSessions(t, open(t, n.person("alice")), open(t, n.person("bob")), hook)
	hookByREST(t, n, hook)

	carol, dave := openSecure(t, n.person("carol")), openSecure(t, n.person("dave"))
	g, _, err := carol.CreateGroup(t.Context(), client.GroupDraft{Name: "secret", Members: []string{"dave"}, Encrypted: true})
	carol.check(err)
	carol.say(client.InGroup(g.ID), "hi")
	dave.expect("encrypted hi")
}

func hookInSessions(t *testing.T, alice, bob *client.Client, hook *moderator) {
	conversations := []client.Conversation{client.With("bob")}
	for _, channel := range []bool{false, true} {
		g, _, err := alice.CreateGroup(t.Context(), client.GroupDraft{Name: "team", Members: []string{"bob"}, Channel: channel})
		if err != nil {
			t.Fatal(err)
		}
		conversations = append(conversations, client.InGroup(g.ID))
	}
	for _, to := range conversations {
		var refusal *client.Error
		spam := client.Draft{ID: uuid.NewString(), To: to, Payload: []byte("spam")}
		_, err := alice.Send(t.Context(), spam)
		if !errors.As(err, &refusal) || refusal.Reason != client.ReasonRefused || refusal.Message != "No spam" {
			t.Fatalf("%s: %v", to, err)
		}
		d := client.Draft{ID: uuid.NewString(), To: to, Payload: []byte("hi")}
		for _, later := range []string{`{"allow":false}`, `{"allow":true}`, `{"allow":true,"payload":"eA=="}`, "nonsense", ""} {
			if sent, err := alice.Send(t.Context(), d); err != nil || sent.Rewritten == nil || string(sent.Rewritten.Payload) != "hi!" {
				t.Fatalf("%s, before %s: %+v, %v", to, later, sent, err)
			}
			hook.fixed.Store(&later)
		}
		hook.fixed.Store(nil)
		spam.Payload = []byte("allowed, but overtaken")
		if _, err := alice.Send(t.Context(), spam); !errors.Is(err, client.ErrPermissionDenied) {
			t.Errorf("%s: %v", to, err)
		}
	}
	for range 2 {
		if m := next[*client.Message](t, bob); string(m.Payload) != "hi!" {
			t.Errorf("bob got %+v", m)
		}
	}
}

func hookByREST(t *testing.T, n *node, hook *moderator) {
	token := n.token(t, "alice")
	post := func(path, body, want string) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, n.url()+path, strings.NewReader(body))
		request.Header, request.Close = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}, true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if got, _ := io.ReadAll(response.Body); !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
	message := func(payload string) string {
		return fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":%q}`, uuid.NewString(), payload)
	}
	hi := message("aGk=")
	post("/v1/messages", message("c3BhbQ=="), `"No spam"`)
	post("/v1/messages", hi, `"aGkh"`)
	post("/v1/statuses", `{"payload":"c3BhbQ=="}`, `"No spam"`)
	post("/v1/statuses", `{"payload":"aGk="}`, `"aGkh"`)
	hook.fixed.Store(new(string))
	post("/v1/messages", hi, `"aGkh"`)
	post("/v1/messages", message("aGk="), `"unchecked"`)
	hook.fixed.Store(nil)
}
