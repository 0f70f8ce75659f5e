//go:build linux

package harness

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// Backend calls the server API of one node.
type Backend struct {
	T    *testing.T
	REST *REST
}

// Backend returns a client of the server API with an API key.
func (s *Server) Backend(t *testing.T, key string) Backend {
	c := s.Client(key)
	c.Base = s.URL("/v1/server")
	return Backend{t, c}
}

// Call retries a request while the server is unavailable, and then requires the given status.
func (b Backend) Call(want int, call, body string, headers ...string) (out map[string]any) {
	b.T.Helper()
	method, path, _ := strings.Cut(call, " ")
	Eventually(b.T, call+" is decided", func() error {
		response, err := b.REST.Request(b.T.Context(), method, path, body, headers...)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if out = nil; response.StatusCode != http.StatusNoContent {
			err = json.NewDecoder(response.Body).Decode(&out)
		}
		if err == nil && response.StatusCode == http.StatusServiceUnavailable {
			err = errors.New(JSON(out))
		}
		if err == nil && response.StatusCode != want {
			b.T.Fatalf("%s %s: %d %v, want %d", call, body, response.StatusCode, out, want)
		}
		return err
	})
	return out
}

// AddUsers creates users that have no device.
func (b Backend) AddUsers(users ...string) {
	b.T.Helper()
	for _, user := range users {
		b.Call(201, "PUT /users/"+user, "")
	}
}

// Send sends a text in a user's name, and uses the text as the Idempotency-Key.
func (b Backend) Send(want int, from, to, text string) map[string]any {
	b.T.Helper()
	body := fmt.Sprintf(`{"from":%q,"to":%s,"payload":%q}`, from, ConversationText(to), base64.StdEncoding.EncodeToString([]byte(text)))
	return b.Call(want, "POST /messages", body, "Idempotency-Key: "+text)
}

// DirectMessages selects the direct messages when it is passed as the group id to a method of GroupDevice.
const DirectMessages = ""
