//go:build linux

package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An operator retires a stolen key, and then handles the death of two nodes with a slip.
func TestClusterOperator(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "2", "--drain-timeout", "2s")
	one, two, three := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	c.People(1, "bob") // waits until leadership has settled
	harness.Register(t, one, "alice", harness.Password)
	old := harness.LinkDevice(t, one, "alice", harness.Password)
	expectStatus := func(token string, want int) {
		t.Helper()
		for _, s := range c.Nodes {
			harness.Eventually(t, fmt.Sprint("the token gets ", want), func() error {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL("/v1/devices"), nil)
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
	text, err := two.Operator([]string{"key", "list", "--json"})
	if err != nil || json.Unmarshal([]byte(text), &list) != nil || len(list.Keys) != 1 {
		t.Fatalf("key list: %v: %s", err, text)
	}
	stolen := list.Keys[0].ID
	two.CtlFails("key rotate", "key", "retire", stolen)
	two.CtlFails("HTTP 404", "key", "retire", "typo")
	two.Ctl("key", "rotate")
	expectStatus(old, http.StatusOK)

	socket, _, err := websocket.Dial(t.Context(), three.URL("/v1/ws"), &websocket.DialOptions{Subprotocols: []string{"rookery.v1.json"}}) // the library closes it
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
	two.Ctl("key", "retire", stolen)
	for err == nil {
		_, _, err = socket.Read(t.Context())
	}
	if websocket.CloseStatus(err) != websocket.StatusServiceRestart {
		t.Errorf("the session of the retired key ended with %v", err)
	}
	expectStatus(old, http.StatusUnauthorized)
	expectStatus(harness.LinkDevice(t, one, "alice", harness.Password), http.StatusOK)

	three.Kill()
	one.CtlFails("add --yes", "node", "remove", "2")
	one.CtlFails("HTTP 409", "node", "remove", "2", "--force")
	if st, text, err := one.Status(); err != nil || st.Members[1].State != "ready" || st.Members[2].State != "unreachable" {
		t.Errorf("after the refusals: %v: %s", err, text)
	}
	harness.Eventually(t, "the confirmed removal begins", func() error {
		if text, _ := one.Operator([]string{"node", "remove", "2", "--yes", "--wait", "1ms"}); !strings.Contains(text, "is leaving") {
			return fmt.Errorf("ctl: %s", text)
		}
		return nil
	})
	two.Kill()
	if text, err := one.Operator([]string{"status"}); err != nil || !strings.HasPrefix(text, "UNAVAILABLE") || !strings.Contains(text, c.Seeds[2]) {
		t.Errorf("with two of three dead: %v: %s", err, text)
	}
}
