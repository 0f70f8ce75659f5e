//go:build linux

package harness

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/openapitest"
)

// CreateGroup returns the id of a new group.
func (c *Caller) CreateGroup(t *testing.T, token, body string) string {
	t.Helper()
	id, _ := c.Ask(t, 201, "POST /v1/groups", token, body)["group"].(string)
	return id
}

// Caller makes REST calls with any token. Its Witness checks each request and response against docs/openapi.yaml.
type Caller struct {
	T       *testing.T
	Witness *openapitest.Witness
	Server  *Server
}

// NewCaller returns a Caller for the server s, with its own Witness.
func NewCaller(t *testing.T, s *Server) *Caller {
	t.Helper()
	return &Caller{T: t, Witness: NewWitness(t), Server: s}
}

// Client returns an HTTP client whose exchanges the witness checks. Each client has its own connections.
func (c *Caller) Client() *http.Client {
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	c.T.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: c.Witness.Through(transport)}
}

// Ask makes a request and requires the given status; headers are "Name: value".
func (c *Caller) Ask(t *testing.T, want int, call, token, body string, headers ...string) map[string]any {
	t.Helper()
	status, out := c.Try(t, c.Client(), call, token, body, headers...)
	if status != want {
		t.Errorf("%s %s: status %d, want %d: %v", call, body, status, want, out)
	}
	return out
}

// Try makes a request, and returns the status and the decoded body.
func (c *Caller) Try(t *testing.T, client *http.Client, call, token, body string, headers ...string) (int, map[string]any) {
	t.Helper()
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+c.Server.Address+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	answer, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusSwitchingProtocols || answer.Header.Get("Content-Type") == "text/event-stream" {
		return answer.StatusCode, nil // no end is to be waited for
	}
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	var out map[string]any
	if len(text) > 0 && strings.Contains(answer.Header.Get("Content-Type"), "json") { // the witness checks the type
		if err := json.Unmarshal(text, &out); err != nil {
			t.Fatalf("%s: %v: %q", call, err, text)
		}
	}
	return answer.StatusCode, out
}

// Login links a new device of the user, and returns its token.
func (c *Caller) Login(t *testing.T, user string) string {
	t.Helper()
	out := c.Ask(t, 201, "POST /v1/devices", "", fmt.Sprintf(`{"user":%q,"password":%q,"deviceName":"phone"}`, user, Password))
	token, _ := out["token"].(string)
	return token
}

// Register creates an account with Password.
func (c *Caller) Register(t *testing.T, user string) {
	t.Helper()
	c.Ask(t, 201, "POST /v1/users", "", fmt.Sprintf(`{"user":%q,"name":"Somebody","password":%q}`, user, Password))
}

// HandshakeHeaders are the headers of a valid WebSocket handshake.
var HandshakeHeaders = []string{"Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="}

// Dial opens a TCP connection to the server.
func (c *Caller) Dial(t *testing.T) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", c.Server.Address)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}
