//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
)

// An operator retires a stolen key, and then handles the death of two nodes with a slip.
func TestClusterOperator(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "2", "--drain-timeout", "2s")
	one, two, three := c.nodes[0], c.nodes[1], c.nodes[2]
	c.people(1, "bob") // waits until leadership has settled
	register(t, one, "alice", password)
	old := linkDevice(t, one, "alice", password)
	expectStatus := func(token string, want int) {
		t.Helper()
		for _, s := range c.nodes {
			eventually(t, fmt.Sprint("the token gets ", want), func() error {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url("/v1/devices"), nil)
				if err != nil {
					return err
				}
				r.Header.Set("Authorization", "Bearer "+token)
				resp, err := http.DefaultClient.Do(r)
				if err != nil {
					return err
				}
				defer resp.Body.Close()
				if resp.StatusCode != want {
					return fmt.Errorf("got %s", resp.Status)
				}
				return nil
			})
		}
	}
	expectStatus(old, http.StatusOK) // now it is in every cache

	var list struct{ Keys []struct{ ID string } }
	text, err := two.operator([]string{"key", "list", "--json"})
	if err != nil || json.Unmarshal([]byte(text), &list) != nil || len(list.Keys) != 1 {
		t.Fatalf("key list: %v: %s", err, text)
	}
	stolen := list.Keys[0].ID
	two.ctlFails("key rotate", "key", "retire", stolen)
	two.ctlFails("HTTP 404", "key", "retire", "typo")
	two.ctl("key", "rotate")
	expectStatus(old, http.StatusOK)

	socket, _, err := websocket.Dial(t.Context(), three.url("/v1/ws"), &websocket.DialOptions{Subprotocols: []string{"rookery.v1.json"}}) // the library closes it
	if err != nil {
		t.Fatal(err)
	}
	defer socket.CloseNow()
	if err := socket.Write(t.Context(), websocket.MessageText, []byte(`{"hello":{"token":"`+old+`"}}`)); err != nil {
		t.Fatal(err)
	}
	if _, frame, err := socket.Read(t.Context()); err != nil || !strings.Contains(string(frame), "welcome") {
		t.Fatalf("hello: %s, %v", frame, err)
	}
	two.ctl("key", "retire", stolen)
	for err == nil {
		_, _, err = socket.Read(t.Context())
	}
	if websocket.CloseStatus(err) != websocket.StatusServiceRestart {
		t.Errorf("the session of the retired key ended with %v", err)
	}
	expectStatus(old, http.StatusUnauthorized)
	expectStatus(linkDevice(t, one, "alice", password), http.StatusOK)

	three.kill()
	one.ctlFails("add --yes", "node", "remove", "2")
	one.ctlFails("HTTP 409", "node", "remove", "2", "--force")
	if st, text, err := one.status(); err != nil || st.Members[1].State != "ready" || st.Members[2].State != "unreachable" {
		t.Errorf("after the refusals: %v: %s", err, text)
	}
	eventually(t, "the confirmed removal begins", func() error {
		if text, _ := one.operator([]string{"node", "remove", "2", "--yes", "--wait", "1ms"}); !strings.Contains(text, "is leaving") {
			return fmt.Errorf("ctl: %s", text)
		}
		return nil
	})
	two.kill()
	if text, err := one.operator([]string{"status"}); err != nil || !strings.HasPrefix(text, "UNAVAILABLE") || !strings.Contains(text, c.seeds[2]) {
		t.Errorf("with two of three dead: %v: %s", err, text)
	}
}
